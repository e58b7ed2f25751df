# A lone variable keeps its type under json.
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
      - post:
          url: /a
          json: { id: "{{ id }}", text: "no. {{ id }}", name: "{{ name }}", owner: "{{ owner }}", both: ["{{ tags }}", "{{ tags[1] }}"] }
      - post: { url: /b, json: "{{ owner }}" }
      - post: { url: /c, json: { mail: "{{ owner.mail }}", user: "{{ owner.user-id }}", inside: "is {{ owner }}" } }
