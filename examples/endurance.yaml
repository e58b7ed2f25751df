# This endurance test holds a moderate rate for eight hours to reveal leaks and the effect of periodic jobs.
name: endurance
target: http://127.0.0.1:8080
# During a network partition both sides keep sending load, so the total may exceed the planned rate.
onMinority: hold
scenarios:
  steady:
    executor: constant-arrival-rate
    rate: 100/s
    duration: 8h
    flow:
      - get: /api/movies?q=matrix
        name: search
        expect: { status: 200 }
        capture: { id: { json: "$[0].id" } }
      - think: { min: 1s, max: 3s }
      - get: /api/movies/{{ id }}
        name: open
        expect: { status: 200 }
thresholds:
  http_req_failed: ["rate<0.001"]
  http_req_duration: ["p(99)<250"]
