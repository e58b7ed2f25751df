# Pauses are seconds, and jitter is milliseconds.
config:
  target: "{{ $env.TARGET }}"
  variables: { seconds: 1 }
  http: { defaults: { think: { jitter: 100 } } }
scenarios:
  - flow:
      - get: { url: /a }
      - think: 1
      - get: { url: "/b?pause=880" }
      - think: 400ms
      - log: on the way
      - get: { url: "/c?pause=280" }
      - think: "{{ seconds }}"
      - get: { url: "/d?pause=880" }
