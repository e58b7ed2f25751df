# Sends a line over TCP and a datagram over UDP from each of 20 devices. For TLS, write tls:// in place of tcp://.
# Start the sinks with `loadswarm target --sink-port 18000`.
name: sockets
target: [tcp://127.0.0.1:18000, udp://127.0.0.1:18000]
scenarios:
  devices:
    executor: constant-arrival-rate
    rate: 200/s
    connections: 20
    duration: 10s
    flow:
      - send: { size: 256 }
      - send: "device{{ vu }}.celsius:21.5|g"
        to: udp://127.0.0.1:18000
thresholds:
  http_req_failed: [rate<0.001]
