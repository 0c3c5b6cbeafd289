# Prometheus alert rules for the control plane's /metrics endpoint.
# critical: requests are failing or releases are unmonitored. warning: an operator must act soon.
groups:
  - name: immunity-users
    rules:
      - alert: ImmunityRegionDown
        expr: max by (app) (immunity_regions_down) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.app }}: a production region has no healthy instance"
          description: "Run immunity why {{ $labels.app }} and immunity logs to find the cause"
      - alert: ImmunityUsersMeetErrors
        expr: max by (app) (immunity_regions_with_errors) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.app }}: at least 5% of requests are failing in a region"
          description: "Run immunity status to find the region, and immunity why {{ $labels.app }} to decide whether to roll back"
      - alert: ImmunityRouterDown
        expr: max by (server) (immunity_router_up) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.server }}: the router is not responding, so applications may be unreachable"
          description: "Run immunity doctor on that server, and check router.log in its data folder"

  - name: immunity-people
    rules:
      - alert: ImmunityWaitsForPerson
        expr: max by (app) (immunity_waiting_for_person) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.app }}: a lock, pause or rollout needs an operator"
          description: "Run immunity status to see the required action"
      - alert: ImmunityCertificateEnds
        # Renewal starts in the last third of a certificate's lifetime, so it has been failing for a while.
        expr: >-
          immunity_certificate_not_after_timestamp_seconds - time() < 14 * 86400
          and immunity_certificate_not_after_timestamp_seconds - time()
          < 0.25 * (immunity_certificate_not_after_timestamp_seconds
          - immunity_certificate_not_before_timestamp_seconds)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.host }}: the certificate expires in {{ $value | humanizeDuration }}"
          description: "Run immunity status and immunity certificate list to see why it was not renewed"
      - alert: ImmunityBlocked
        expr: max by (app) (immunity_problems) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.app }}: deployments are blocked by an error"
          description: "Run immunity why {{ $labels.app }} and immunity doctor to find the cause"
      - alert: ImmunityManyRollbacks
        expr: sum(max by (app) (increase(immunity_rollbacks_total[1h]))) > 2.5
        labels: { severity: warning }
        annotations:
          summary: "Three or more releases were rolled back within an hour"
          description: "Run immunity why and check for a common cause, such as a faulty metric"
      - alert: ImmunityFalseAlarmBudgetSpent
        expr: max(immunity_false_alarms_expected) > 0.9 * max(immunity_false_alarms_budget)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The false-alarm budget is nearly used up, so regressions take longer to detect"
          description: "Deploy less often, or raise the budget with immunity serve --false-alarms"
      - alert: ImmunityKillSwitchSet
        expr: max(immunity_kill_switch) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The kill switch is on: deployments and rollbacks are disabled"
          description: "Run immunity kill-switch lift when the emergency is over"
      - alert: ImmunityStoreFull
        expr: max(immunity_store_full) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The database disk is full: new builds and rollouts are paused"
          description: "Free some space; builds and rollouts then continue by themselves"
      - alert: ImmunityServerDiskFull
        expr: min by (server) (immunity_server_disk_free_bytes) < 1073741824
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.server }}: less than 1 GiB is free for artifacts and logs"
          description: "Free some space before builds fail"

  - name: immunity-blind
    rules:
      - alert: ImmunityAbsent
        expr: absent(immunity_build_info)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape any control plane, so bad releases may not be rolled back"
          description: "Start the control plane, or fix the Prometheus scrape target"
      - alert: ImmunityStoreDown
        expr: max(immunity_store_up) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The database is unavailable: rollouts cannot advance or roll back"
          description: "Run immunity doctor to find the cause"
      - alert: ImmunityStoreSlow
        expr: histogram_quantile(0.99, sum by (le) (rate(immunity_store_append_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The p99 database write latency is above 1s, which delays rollbacks"
          description: "Check the load on the database and its disk"
      - alert: ImmunityAgentDown
        expr: max by (server) (immunity_agent_up) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.server }}: the agent is not responding, so its instances are not monitored"
          description: "Run immunity servers, then immunity doctor on that server"
      - alert: ImmunityRolloutBlind
        expr: max by (app) (immunity_holding_rollouts{reason="blind"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.app }}: a rollout is on hold because its metrics return no data"
          description: "Run immunity why {{ $labels.app }} to find the failing metrics source"
      - alert: ImmunityNoticesGivenUp
        expr: max(delta(immunity_notices_given_up[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A notification could not be delivered"
          description: "See serve.log for the destination and its response"
