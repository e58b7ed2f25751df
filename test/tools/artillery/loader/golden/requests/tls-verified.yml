# An unknown certificate ends the user.
config:
  target: "https://{{ $env.HOST }}"
  plugins: { ensure: { maxErrorRate: 1 } }
scenarios:
  - flow:
      - get: { url: /a }
