name: all-failed
target: http://127.0.0.1:8080
scenarios:
  main:
    executor: constant-arrival-rate
    rate: 10/s
    duration: 4s
    maxVUs: 50
    flow: [{ get: /broken, expect: { status: 200 } }]
