# Each of 50 users opens a WebSocket to an echo server, exchanges ten messages and leaves.
name: websocket
target: ws://127.0.0.1:8080

scenarios:
  chat:
    executor: constant-vus
    vus: 50
    duration: 30s
    flow:
      - ws: /echo
      - ws: /echo
        name: join
        json: { type: join, room: "room-{{ vu }}" }
        wait: { json: { $.type: join } }
        capture: { room: { json: $.room } }
      - loop: { count: 10 }
        flow:
          - ws: /echo
            name: say
            send: "hello {{ room }}"
            expect: { body: "{{ room }}" }
          - think: 500ms
      - ws: /echo
        close: true

thresholds:
  http_req_failed: ["rate<0.01"]
  "http_req_duration{name:say}": ["p(95)<50"]
  ws_connecting: ["p(95)<200"]
