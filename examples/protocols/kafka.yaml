# Produces records with keys to a Kafka topic, which must exist unless the broker creates topics on first use.
name: kafka
target: kafka://127.0.0.1:9092
scenarios:
  readers:
    executor: constant-vus
    vus: 1
    duration: 15s
    flow:
      - subscribe: clicks
  producers:
    executor: constant-arrival-rate
    startTime: 3s
    rate: 200/s
    connections: 20
    duration: 10s
    flow:
      - publish: clicks
        key: user-{{ vu }}
        headers: { source: load-test }
        size: 512
        ack: all
thresholds:
  http_req_failed: [rate<0.01]
  message_e2e_latency: [p(95)<200]
  messages_missing: [count==0]
