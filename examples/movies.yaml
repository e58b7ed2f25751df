# This plan models a user who searches, pauses and opens the result. The rate ramps up and then stays constant.
name: movies-baseline
target: http://127.0.0.1:8080 # A plan may only contact the origins named here. A list is allowed.
start: { minAgents: 1, delay: 1s }
scenarios:
  browse:
    executor: ramping-arrival-rate
    startRate: 0
    timeUnit: 1s
    stages:
      - { duration: 30s, target: 300 }
      - { duration: 2m, target: 300 }
    flow:
      - get: /api/movies?q={{ title }}
        name: search
        expect: { status: 200, json: { "$[0].id": "tt0133093" }, maxDuration: 500ms }
        capture: { id: { json: "$[0].id" } }
      - think: { min: 1s, max: 3s }
      - get: /api/movies/{{ id }}
        name: open
        expect: { status: 200 }
data:
  titles:
    fields: [title]
    rows: [[matrix], [The Matrix]]
thresholds:
  http_req_duration: ["p(95)<50", "p(99)<100"]
  http_req_latency: ["p(99)<120"]
  http_req_failed: [{ threshold: "rate<0.001", abortOnFail: true, delayAbortEval: 10s }]
  "http_req_duration{name:search}": ["p(95)<50"]
