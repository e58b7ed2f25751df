# One scenario gets all users on request.
# args: --scenario-name buy
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 3 }]
scenarios:
  - { name: browse, weight: 9, flow: [{ get: { url: /browse } }] }
  - { name: buy, flow: [{ post: { url: /pay } }] }
