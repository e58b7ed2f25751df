# An unknown certificate is accepted on request.
config:
  target: "https://{{ $env.HOST }}"
  tls: { rejectUnauthorized: false }
scenarios:
  - flow:
      - get: { url: /a }
