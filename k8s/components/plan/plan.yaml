name: at-start
target: http://loadswarm-target.loadswarm.svc.cluster.local:8080
# Set minAgents to more than half of the agents, so that two sides of a partition cannot both start the plan.
start: { minAgents: 2 }
scenarios:
  browse:
    executor: constant-arrival-rate
    rate: 100
    duration: 1m
    flow:
      - get: /api/movies?q=matrix
        name: search
thresholds:
  http_req_failed: ["rate<0.01"]
