# Unlike in a plan, a list in a form is one field, and a Secure cookie needs TLS even on loopback.
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 1 }]
  variables: { sizes: [[S, M]] }
scenarios:
  - flow:
      - get: { url: /secure }
      - get:
          url: /item
          capture:
            - { json: $.tags, as: tags }
            - { json: $.id, as: id }
            - { json: $.none, as: none, strict: false }
      - post: { url: /a, form: { tags: "{{ tags }}", id: "{{ id }}", in: "<{{ tags }}>", none: "{{ none }}", n: [1, 2] } }
      - post: { url: /b, form: { sizes: "{{ sizes }}" } }
