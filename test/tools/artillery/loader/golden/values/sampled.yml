# Each user draws a value once.
# random
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalRate: 25 }]
  variables: { size: [S, M] }
scenarios:
  - flow:
      - get: { url: "/{{ size }}" }
      - get: { url: "/again/{{ size }}" }
