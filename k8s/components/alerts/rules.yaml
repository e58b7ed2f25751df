# Without the Prometheus operator, use what is below `spec` as a rule file.
#
# A killed agent leaves its last pushed values in Prometheus for five minutes, so the rules read only recent ones.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: loadswarm
  namespace: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
spec:
  groups:
    - name: loadswarm
      rules:
        - alert: LoadswarmNoQuorum
          expr: count by (job) (last_over_time(loadswarm_quorum[1m]) == 0)
          for: 2m
          labels: { severity: critical }
          annotations:
            summary: "{{ $value }} agents cannot reach a majority of the swarm, so they send no load."
            description: Run `loadswarm status`, and check the network between the agents.
        - alert: LoadswarmLoadNotSent
          expr: >-
            sum by (job, run_id) (rate(loadswarm_agent_iterations_dropped_total{reason!~"stopped|max_duration"}[2m]))
            > 0.01 * sum by (job, run_id) (rate(loadswarm_agent_iterations_total[2m]))
          for: 3m
          labels: { severity: warning }
          annotations:
            summary: "The run {{ $labels.run_id }} drops more than 1 % of its iterations."
            description: Run `loadswarm watch` for the cause.
        - alert: LoadswarmPushesFail
          expr: >-
            count by (job) (sum by (job, instance) (rate(loadswarm_remote_write_requests_total{code!~"2.."}[2m])) > 0
            or sum by (job, instance) (rate(loadswarm_otlp_exports_total{result="failed"}[2m])) > 0)
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "The receiver keeps refusing the metrics of {{ $value }} agents."
            description: Run `loadswarm status` for its answer.
        # Pushes that all fail cannot say so. An agent that leaves marks its series as stale, and does not count here.
        # Prometheus forgets a silent series after five minutes, so the alert keeps itself firing while no agent pushes at all.
        - alert: LoadswarmAgentsSilent
          expr: >-
            count by (job) (loadswarm_agent_info unless last_over_time(loadswarm_agent_info[2m]))
            or (count by (job) (last_over_time(loadswarm_agent_info[6h]))
            and on (job) ALERTS{alertname="LoadswarmAgentsSilent"}
            unless on (job) last_over_time(loadswarm_agent_info[2m]))
          labels: { severity: warning }
          annotations:
            summary: Agents have stopped sending metrics without leaving.
            description: They have crashed, or their pushes fail. Run `loadswarm status`.
        - alert: LoadswarmClockOff
          expr: max by (job, instance) (abs(last_over_time(loadswarm_clock_offset_seconds[1m]))) > 2
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} from the swarm's time."
            description: Check the time service of its machine.
        - alert: LoadswarmRunLastsADay
          expr: time() - max by (job, run_id) (last_over_time(loadswarm_run_start_time_seconds[1m])) > 86400
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "The run {{ $labels.run_id }} has lasted more than a day."
            description: If it was forgotten, end it with `loadswarm stop`.
