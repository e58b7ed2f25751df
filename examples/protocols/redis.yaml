# Writes a session to Redis, reads it back and counts the visit. Start the server with `redis-server`.
name: redis
target: redis://127.0.0.1:6379
scenarios:
  sessions:
    executor: constant-arrival-rate
    rate: 200/s
    connections: 20
    duration: 10s
    flow:
      - redis: [SET, "session:{{ vu }}", '{"user": "u{{ vu }}"}', EX, 60]
        expect: { body: OK }
      - redis: GET session:{{ vu }}
        capture: { user: { json: $.user } }
      - redis: HINCRBY visits {{ user }} 1
        expect: { json: { $: { gte: 1 } } }
thresholds:
  http_req_failed: [rate<0.01]
  checks: [rate==1]
