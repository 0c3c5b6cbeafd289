# Runs `immunity analyze` as an analysis step. See docs/start/analyze.md.
apiVersion: argoproj.io/v1alpha1
kind: AnalysisTemplate
metadata: { name: immunity }
spec:
  args:
    - { name: canary-hash, value: "" }
    - { name: stable-hash, value: "" }
    # The start of each selector, to which its hash is appended. For a proxy's series, which have no hash, pass
    # whole selectors and no hashes.
    - { name: canary, value: rollouts_pod_template_hash= }
    - { name: baseline, value: rollouts_pod_template_hash= }
    # The image built by `npm run image`, in your registry.
    - { name: image, value: registry.example.com/immunity }
    - { name: prometheus, value: "http://prometheus.monitoring:9090" }
  metrics:
    - name: immunity
      provider:
        job:
          spec:
            # A retry would give a bad release a second chance.
            backoffLimit: 0
            # Covers the image pull, --warmup and --for.
            activeDeadlineSeconds: 900
            template:
              metadata:
                # A sidecar would keep the Job from completing.
                labels: { sidecar.istio.io/inject: "false" }
              spec:
                restartPolicy: Never
                automountServiceAccountToken: false
                # Meets the Pod Security Standard "restricted".
                securityContext:
                  runAsNonRoot: true
                  runAsUser: 10001
                  seccompProfile: { type: RuntimeDefault }
                containers:
                  - name: analyze
                    image: "{{args.image}}"
                    securityContext:
                      allowPrivilegeEscalation: false
                      readOnlyRootFilesystem: true
                      capabilities: { drop: [ALL] }
                    args:
                      - analyze
                      - --prometheus={{args.prometheus}}
                      - --canary={{args.canary}}{{args.canary-hash}}
                      - --baseline={{args.baseline}}{{args.stable-hash}}
                      - --warmup=1m
                      - --for=5m
                    # May hold IMMUNITY_METRICS_KEY, or IMMUNITY_SERVER and IMMUNITY_TOKEN.
                    envFrom: [{ secretRef: { name: immunity-analysis, optional: true } }]
