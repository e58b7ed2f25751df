# Forms are encoded.
config:
  target: "{{ $env.TARGET }}"
scenarios:
  - flow:
      - get:
          url: /item
          capture:
            - { json: $.id, as: id }
            - { json: $.name, as: name }
            - { json: $.owner, as: owner }
            - { json: $.tags, as: tags }
      - post: { url: /a, form: { name: "{{ name }}", id: "{{ id }}", "a b": ü, n: 2 } }
