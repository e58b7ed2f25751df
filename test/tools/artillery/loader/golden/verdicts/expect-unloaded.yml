# Expectations fail nothing without their plugin.
config:
  target: "{{ $env.TARGET }}"
scenarios:
  - flow:
      - get: { url: /a, expect: [{ statusCode: 201 }] }
