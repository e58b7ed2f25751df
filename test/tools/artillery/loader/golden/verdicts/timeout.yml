# A timeout ends the user.
config:
  target: "{{ $env.TARGET }}"
  http: { timeout: 1 }
  plugins: { ensure: { maxErrorRate: 1 } }
scenarios:
  - flow:
      - get: { url: "/a?delay=2500" }
      - get: { url: /never }
