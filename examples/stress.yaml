# This stress test finds the rate that overloads the target. The rate rises in steps until a threshold aborts the run.
name: stress
target: http://127.0.0.1:8080
scenarios:
  steps:
    executor: ramping-arrival-rate
    startRate: 100
    stages:
      - { duration: 1m, target: 100 }
      - { duration: 5s, target: 200 }
      - { duration: 1m, target: 200 }
      - { duration: 5s, target: 400 }
      - { duration: 1m, target: 400 }
      - { duration: 5s, target: 800 }
      - { duration: 1m, target: 800 }
    flow:
      - get: /api/movies?q=matrix
        name: search
        expect: { status: 200 }
thresholds:
  http_req_failed: [{ threshold: "rate<0.01", abortOnFail: true, delayAbortEval: 10s }]
  # Latency rises as soon as requests start to queue at the target.
  http_req_latency: [{ threshold: "p(95)<500", abortOnFail: true, delayAbortEval: 10s }]
