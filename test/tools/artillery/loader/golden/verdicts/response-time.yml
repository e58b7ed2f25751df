# A slow response fails its threshold.
config:
  target: "{{ $env.TARGET }}"
  plugins: { ensure: {} }
  ensure: { thresholds: [{ http.response_time.p95: 200 }] }
scenarios:
  - flow:
      - get: { url: "/a?delay=300" }
