# A failed match ends the user, but fails no run by itself.
config:
  target: "{{ $env.TARGET }}"
  plugins: { expect: {} }
scenarios:
  - flow:
      - get:
          url: /item
          capture:
            - { json: $.id, as: id }
            - { json: $.name, as: name }
            - { json: $.owner, as: owner }
            - { json: $.tags, as: tags }
      - get: { url: /item, match: [{ json: $.id, value: "{{ id }}" }, { json: $.ok, value: true }], expect: [{ statusCode: 200 }] }
      - get: { url: /item, match: { json: $.id, value: 8, strict: false } }
      - get: { url: /item, match: { json: $.id, value: "7" } }
      - get: { url: /never }
