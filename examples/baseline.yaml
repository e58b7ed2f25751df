# This plan sends a fixed 600 requests per second, in total across the swarm, to one endpoint for 30 seconds.
# Start the target with `loadswarm target`, then run `loadswarm run examples/baseline.yaml`.
name: baseline
target: http://127.0.0.1:8080
scenarios:
  hits:
    executor: constant-arrival-rate
    rate: 600/s
    duration: 30s
    flow:
      - post: /hit
        name: hit
        expect: { status: 200 }
thresholds:
  http_req_failed: ["rate<0.01"]
  http_req_latency: ["p(99)<250"] # Latency counts from the intended start, which avoids coordinated omission.
