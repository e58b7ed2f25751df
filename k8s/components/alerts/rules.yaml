# Without the Prometheus operator, use what is below `spec` as a rule file.
#
# A killed agent leaves its last pushed values in Prometheus for five minutes. So a rule either reads only values that are
# recent for the agent's interval, or waits for longer than that.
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
          expr: >-
            count by (job) (last_over_time(loadswarm_quorum[1m]) == 0
            or loadswarm_quorum == 0 and on (job, instance)
            time() - timestamp(loadswarm_next_push_seconds) < loadswarm_next_push_seconds + 30)
          for: 2m
          labels: { severity: critical }
          annotations:
            summary: "{{ $value }} agents cannot reach a majority of the swarm, so they send no load."
            description: Run `loadswarm status`, and check the network between the agents.
        # Two minutes may hold only one push of a long interval, so the second half compares the last two pushes.
        - alert: LoadswarmLoadNotSent
          expr: >-
            sum by (job, run_id) (rate(loadswarm_agent_iterations_dropped_total{reason!~"stopped|max_duration"}[2m]))
            > 0.01 * sum by (job, run_id) (rate(loadswarm_agent_iterations_total[2m]))
            or sum by (job, run_id) (irate(loadswarm_agent_iterations_dropped_total{reason!~"stopped|max_duration"}[10m])
            and loadswarm_agent_iterations_dropped_total and on (job, instance) loadswarm_next_push_seconds >= 60)
            > 0.01 * sum by (job, run_id) (irate(loadswarm_agent_iterations_total[10m]))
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
        # Pushes that all fail cannot say so, but each push announces the next one, and that of a leaving agent announces none.
        # This is the time of the last push of each agent that is overdue. It needs no stale markers, which some stores drop.
        - record: instance:loadswarm_silent_since:seconds
          expr: >-
            max by (job, instance) (max_over_time(timestamp(loadswarm_next_push_seconds)[6h:1m]))
            < time() - 120 - 2 * max by (job, instance) (last_over_time(loadswarm_next_push_seconds[6h]) > 0)
        # Each agent that began to push later replaces one silent agent. The first half has those after which none began,
        # and the second the latest of the others, if too few began. Kubernetes replaces a lost node's pods after six minutes.
        - alert: LoadswarmAgentsSilent
          expr: >-
            instance:loadswarm_silent_since:seconds
            >= on (job) group_left () max by (job) (min_over_time(timestamp(loadswarm_next_push_seconds)[6h:1m]))
            or topk(scalar(sum(count by (job) (instance:loadswarm_silent_since:seconds)
            - count by (job) (min_over_time(timestamp(loadswarm_next_push_seconds)[6h:1m])
            > on (job) group_left () min by (job) (instance:loadswarm_silent_since:seconds)) > 0) or vector(0)),
            instance:loadswarm_silent_since:seconds)
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: "The agent {{ $labels.instance }} has stopped sending metrics without leaving, and was not replaced."
            description: It has crashed, or its pushes fail. Run `loadswarm status`.
        - alert: LoadswarmClockOff
          expr: max by (job, instance) (abs(loadswarm_clock_offset_seconds)) > 2
          for: 6m
          labels: { severity: warning }
          annotations:
            summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} from the swarm's time."
            description: Check the time service of its machine.
        - alert: LoadswarmRunLastsADay
          expr: time() - max by (job, run_id) (loadswarm_run_start_time_seconds) > 86400
          for: 6m
          labels: { severity: warning }
          annotations:
            summary: "The run {{ $labels.run_id }} has lasted more than a day."
            description: If it was forgotten, end it with `loadswarm stop`.
