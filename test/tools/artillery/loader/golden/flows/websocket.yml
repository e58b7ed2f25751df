# The ws engine sends messages and captures from replies.
config:
  target: "ws://{{ $env.HOST }}/chat"
  ws: { subprotocols: [chat], headers: { x-team: web } }
  variables: { n: 5 }
  plugins: { ensure: { maxErrorRate: 0 } }
scenarios:
  - engine: ws
    flow:
      - send: hello
      - send: { n: "{{ n }}", text: "no. {{ n }}" }
      - send: { payload: ask, capture: { json: $.owner, as: owner }, match: { json: $.id, value: 7 } }
      - { loop: [{ send: "{{ $loopCount }} {{ owner.mail }}" }], count: 2 }
      - think: 100ms
