name: passed
target: http://127.0.0.1:8080
scenarios:
  main:
    executor: constant-arrival-rate
    rate: 10/s
    duration: 2s
    maxVUs: 50
    flow: [{ get: /, expect: { status: 200 } }]
thresholds: { http_req_duration: ["p(95)<5000"] }
