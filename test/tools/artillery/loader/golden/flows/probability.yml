# A request may be sent by only some users.
# random
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalRate: 25 }]
scenarios:
  - flow:
      - get: { url: /always }
      - get: { url: /half, probability: 50 }
      - get: { url: /never, probability: 0 }
