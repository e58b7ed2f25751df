# Publishes to a NATS server while two subscribers time and count the messages. Start the server with `nats-server`.
name: nats
target: nats://127.0.0.1:4222
scenarios:
  subscribers:
    executor: constant-vus
    vus: 2
    duration: 13s
    flow:
      - subscribe: sensors.*
  sensors:
    executor: constant-arrival-rate
    startTime: 1s
    rate: 200/s
    connections: 20
    duration: 10s
    flow:
      - publish: sensors.{{ vu }}
        size: 256
        ack: flush
thresholds:
  http_req_failed: [rate<0.01]
  message_e2e_latency: [p(95)<100]
  messages_missing: [count==0]
