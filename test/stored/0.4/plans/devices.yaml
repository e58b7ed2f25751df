# This plan simulates 200 devices. Each has its own TCP connection and sends ten messages per second.
# Start the TCP sink with `loadswarm target --sink-port 18000`.
name: devices
target: tcp://127.0.0.1:18000

scenarios:
  devices:
    executor: constant-arrival-rate
    rate: 2000/s
    connections: 200
    duration: 30s
    flow:
      - send: "{\"device\": {{ vu }}, \"message\": {{ iterationInTest }}, \"celsius\": 21.5}\n"

thresholds:
  http_req_failed: ["rate<0.001"]
