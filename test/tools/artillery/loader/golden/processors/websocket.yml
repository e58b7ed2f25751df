config:
  target: "ws://{{ $env.HOST }}"
  processor: ../data/hooks.cjs
scenarios:
  - engine: ws
    flow:
      - connect: { function: connect }
      - function: count
      - send: "{{ order }}"
      - function: converse
      - send: { payload: "ask {{ answer }}", capture: { json: $.owner.mail, as: mail } }
      - loop: [{ send: "{{ mail }} {{ $loopCount }}" }]
        count: 2
      - think: 100ms
