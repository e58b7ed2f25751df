# Files are sent as parts.
config:
  target: "{{ $env.TARGET }}"
  variables: { sheet: [prices] }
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
          formData:
            note: "of {{ name }}"
            list: { fromFile: ../data/people.csv }
            other: { fromFile: ../data/people.csv, contentType: application/x-people }
            chosen: { fromFile: "../data/{{ sheet }}.csv" }
