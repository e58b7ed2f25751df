# Publishes to an MQTT broker while two subscribers time and count the messages. Start the broker with `mosquitto`.
name: mqtt
target: mqtt://127.0.0.1:1883
scenarios:
  subscribers:
    executor: constant-vus
    vus: 2
    duration: 14s
    flow:
      - { subscribe: "sensors/#", qos: 1 }
  sensors:
    executor: constant-arrival-rate
    startTime: 2s
    rate: 200/s
    connections: 20
    duration: 10s
    mqtt: { version: 5, clientId: "sensor-{{ vu }}" }
    flow:
      - { publish: "sensors/{{ vu }}", size: 256, qos: 1 }
thresholds:
  http_req_failed: [rate<0.01]
  message_e2e_latency: [p(95)<100]
  messages_missing: [count==0]
