# A network error ends the user.
config:
  target: "{{ $env.TARGET }}"
  plugins: { ensure: { thresholds: [{ vusers.failed: 1 }] } }
scenarios:
  - flow:
      - get: { url: /reset }
      - get: { url: /never }
