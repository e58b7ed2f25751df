# Users wait for a connection of the pool.
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 4 }]
  http: { pool: 1 }
scenarios:
  - flow: [{ get: { url: "/slow?delay=400" } }]
