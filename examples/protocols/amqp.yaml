# Publishes confirmed, persistent messages to a RabbitMQ queue, which two consumers share.
name: amqp
target: amqp://127.0.0.1:5672
scenarios:
  consumers:
    executor: constant-vus
    vus: 2
    duration: 13s
    flow:
      - subscribe: orders
        declare: true
  producers:
    executor: constant-arrival-rate
    startTime: 1s
    rate: 200/s
    connections: 20
    duration: 10s
    flow:
      - publish: orders
        message: '{"customer": {{ vu }}, "stamp": "$STAMP"}'
        contentType: application/json
        persistent: true
        declare: true
thresholds:
  http_req_failed: [rate<0.01]
  message_e2e_latency: [p(95)<100]
  messages_missing: [count==0]
