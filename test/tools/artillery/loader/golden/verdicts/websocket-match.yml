# A reply that does not match ends the user.
config:
  target: "ws://{{ $env.HOST }}"
  plugins: { ensure: { maxErrorRate: 1 } }
scenarios:
  - engine: ws
    flow:
      - connect: "{{ target }}/room/{{ $env.RATE }}"
      - send: { payload: { ask: true }, match: { json: $.id, value: 8 } }
      - send: never
