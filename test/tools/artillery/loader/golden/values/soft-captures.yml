# A capture that is not strict lets the user go on.
config:
  target: "{{ $env.TARGET }}"
  plugins: { ensure: { maxErrorRate: 0 } }
scenarios:
  - flow:
      - get:
          url: /item
          capture:
            - { json: $.missing, as: a, strict: false }
            - { header: x-missing, as: b, strict: false }
      - get: { url: "/a/{{ a }}/{{ b }}/end" }
      - get: { url: /skipped, ifTrue: a }
