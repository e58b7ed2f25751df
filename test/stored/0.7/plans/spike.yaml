# This spike test adds ten times the base rate for ten seconds, to show whether the target survives and recovers.
name: spike
target: http://127.0.0.1:8080
scenarios:
  base:
    executor: constant-arrival-rate
    rate: 50/s
    duration: 1m
    flow:
      - post: /hit
        name: base hit
        expect: { status: 200 }
  spike:
    executor: ramping-arrival-rate
    startTime: 20s
    stages:
      - { duration: 2s, target: 500 }
      - { duration: 10s, target: 500 }
      - { duration: 2s, target: 0 }
    maxVUs: 2000
    flow:
      - post: /hit
        name: spike hit
        timeout: 5s
        expect: { status: 200 }
thresholds:
  http_req_failed: ["rate<0.05"]
  "http_req_latency{scenario:base}": ["p(95)<500"]
  dropped_iterations: ["count<100"]
