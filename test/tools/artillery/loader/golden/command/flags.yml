# args: --dotenv data/variables.env --payload data/people.csv --solo -e missing -v {"size":"big"} --quiet
config:
  target: "{{ $env.TARGET }}/v2"
  phases: [{ duration: 60, arrivalRate: 5 }]
  payload: { fields: [name], order: sequence }
  variables: { path: /stock }
  plugins: { apdex: { threshold: 60000 }, expect: {} }
scenarios:
  - flow:
      - get: { url: "{{ path }}", qs: { name: "{{ name }}", size: "{{ size }}", shape: "{{ $env.SHAPE }}", colour: "{{ $env.COLOUR }}" } }
      - get: { url: "{{ target }}/item/{{ size }}", name: item, expect: [{ statusCode: 200 }] }
      - get: { url: "/{{ size }}/reset", expect: [{ statusCode: 200 }] }
