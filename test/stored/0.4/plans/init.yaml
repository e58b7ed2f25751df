# yaml-language-server: $schema=file:///opt/loadswarm/docs/plan.schema.json
#
# `loadswarm debug` shows one iteration of this plan, `loadswarm run` runs it on this machine, and
# `loadswarm publish` runs it on a swarm.
name: "init"
target: "http://127.0.0.1:8080"

scenarios:
  browse:
    # This executor starts iterations at a fixed rate, however slowly the target responds. For a fixed number of users,
    # write `executor: constant-vus` and `vus: 10` instead. Rates and users are totals for the whole swarm.
    executor: constant-arrival-rate
    rate: 10
    duration: 10s
    # Each iteration runs these steps in order.
    flow:
      - get: /
        expect: { status: 200 }
      # A step can capture a value from its response, and later steps can use it:
      # - post: /orders
      #   json: { item: 7 }
      #   capture: { order: { json: $.id } }
      # - think: 1s
      # - get: /orders/{{ order }}

# The command exits with 99 if one of these does not hold. Durations are in milliseconds.
thresholds:
  http_req_failed: ["rate<0.01"]
  http_req_duration: ["p(95)<500"]
