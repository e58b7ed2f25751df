# Nothing in a body is escaped.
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
      - post: { url: /a, headers: { content-type: application/json }, body: '{"name": "{{ name }}", "owner": {{ owner }} }' }
      - post: { url: /b, headers: { content-type: application/x-www-form-urlencoded }, body: "a={{ name }}" }
      - post: { url: /c, body: "<a id='{{ id }}'>{{ name }}</a> {{ 1 + 2 }}" }
