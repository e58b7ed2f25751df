# Ten users a second subscribe to a stream of server-sent events, and read it until its event `done` or for five seconds.
name: sse
target: http://127.0.0.1:8080

scenarios:
  listen:
    executor: constant-arrival-rate
    rate: 10/s
    duration: 30s
    flow:
      - sse: /events
        until: { event: done, duration: 5s }
        expect: { status: 200 }

thresholds:
  http_req_failed: ["rate<0.01"]
  sse_time_to_first_event: ["p(95)<500"]
  sse_time_between_events: ["p(95)<1500"]
