# qs is encoded, and replaces the query of the URL.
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
      - get: { url: /a, qs: { q: "{{ name }}", "a b": "c&d=e", n: 1, list: [1, 2], empty: null, map: { a: 1 } } }
      - get: { url: "/b?lost=1", qs: { kept: "é {{ id }}" } }
