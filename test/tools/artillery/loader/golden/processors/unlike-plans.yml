# A file with JavaScript treats lists in forms and Secure cookies as one without does.
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 1 }]
  variables: { sizes: [[S, M]] }
  processor: ../data/nothing.cjs
scenarios:
  - flow:
      - function: nothing
      - get: { url: /secure, gzip: false }
      - get:
          url: /item
          gzip: false
          capture:
            - { json: $.tags, as: tags }
            - { json: $.id, as: id }
            - { json: $.none, as: none, strict: false }
      - post: { url: /a, form: { tags: "{{ tags }}", id: "{{ id }}", in: "<{{ tags }}>", none: "{{ none }}", n: [1, 2] } }
      - post: { url: /b, form: { sizes: "{{ sizes }}" } }
