# Copy the webhooks into your Canary. See docs/start/analyze.md.
apiVersion: flagger.app/v1beta1
kind: Canary
metadata: { name: shop }
spec:
  targetRef: { apiVersion: apps/v1, kind: Deployment, name: shop }
  service: { port: 80 }
  analysis:
    interval: 1m
    # An unreachable Immunity server also counts as a failed check.
    threshold: 5
    stepWeight: 10
    maxWeight: 50
    webhooks:
      # A new revision waits while the application is locked.
      - name: immunity-confirm-rollout
        type: confirm-rollout
        url: https://flagger:TOKEN@immunity.example.com/v1/apps/shop/flagger/confirm-rollout
        timeout: 5s
        retries: 1
      # Starts the analysis, once the application is not locked. A retry joins the running one.
      - name: immunity-pre-rollout
        type: pre-rollout
        url: https://flagger:TOKEN@immunity.example.com/v1/apps/shop/flagger/pre-rollout
        timeout: 5s
        retries: 1
        metadata:
          canary: destination_workload_namespace=shop,destination_workload=shop
          baseline: destination_workload_namespace=shop,destination_workload=shop-primary
      # Counts as a failed check after "inconclusive" or "no data".
      - name: immunity-rollout
        type: rollout
        url: https://flagger:TOKEN@immunity.example.com/v1/apps/shop/flagger/rollout
        timeout: 5s
        retries: 1
      # Holds the weight while the application is locked.
      - name: immunity-confirm-traffic-increase
        type: confirm-traffic-increase
        url: https://flagger:TOKEN@immunity.example.com/v1/apps/shop/flagger/confirm-traffic-increase
        timeout: 5s
        retries: 1
      # Waits until the analysis has passed.
      - name: immunity-confirm-promotion
        type: confirm-promotion
        url: https://flagger:TOKEN@immunity.example.com/v1/apps/shop/flagger/confirm-promotion
        timeout: 5s
        retries: 1
      # Succeeds only if the release must be rolled back.
      - name: immunity-rollback
        type: rollback
        url: https://flagger:TOKEN@immunity.example.com/v1/apps/shop/flagger/rollback
        timeout: 5s
        retries: 1
