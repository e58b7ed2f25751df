# An error status is no error of the user.
config:
  target: "{{ $env.TARGET }}"
  plugins:
    ensure:
      maxErrorRate: 0
      thresholds: [{ vusers.failed: 1 }, { http.response_time.p99: 20000 }]
      conditions:
        - { expression: http.codes.500 == 1 and http.requests >= 2 }
        - { expression: http.codes.200 > 5, strict: false }
scenarios:
  - flow:
      - get: { url: "/a?status=500" }
      - get: { url: /b }
