# Users are divided among the scenarios, and one without weight gets none.
# random
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalRate: 30 }]
scenarios:
  - { name: Browse the shop, weight: 3, flow: [{ get: { url: /browse } }] }
  - { name: buy, weight: 2, flow: [{ get: { url: /cart } }, { post: { url: /pay } }] }
  - { name: never, weight: 0, flow: [{ get: { url: /never } }] }
