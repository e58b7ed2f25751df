# ifTrue skips a request.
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
      - get: { url: /a, ifTrue: "id == 7 and id > 3" }
      - get: { url: /b, ifTrue: "id != 7 or id * 2 < 14" }
      - get: { url: /c, ifTrue: "id in (6, 7)" }
      - get: { url: /d, ifTrue: 'not (name == "x")' }
      - get: { url: /e, ifTrue: nothing }
      - get: { url: /login, ifTrue: "id < 0", capture: { json: $.token, as: token } }
      - get: { url: "/f/{{ token }}" }
