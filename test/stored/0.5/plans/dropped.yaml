name: dropped
target: http://127.0.0.1:8080
scenarios:
  main:
    executor: constant-arrival-rate
    rate: 10/s
    duration: 4s
    maxVUs: 1
    flow: [{ get: /slow, expect: { status: 200 } }]
