# Captures from JSON, headers, regular expressions and HTML.
config:
  target: "{{ $env.TARGET }}"
scenarios:
  - flow:
      - get:
          url: /item
          capture:
            - { json: "$.same[*].n", as: any }
            - { json: $.tags.1, as: tag }
            - { json: $.owner.user-id, as: user.id }
            - { json: "$.same[?(@.n === 5)].n", as: found }
            - { json: $.tags.length, as: length }
            - { header: x-token, as: uuid }
      - get:
          url: /page
          capture:
            - { regexp: 'K-(\d+)', as: whole }
            - { regexp: '(k)-(\d+)', flags: i, group: 2, as: second }
            - { regexp: 'K-(?<n>\d+)', group: n, as: named }
            - { selector: a, attr: href, index: last, as: link }
            - { selector: "input[name=csrf]", attr: value, as: csrf }
      - post:
          url: /a
          json: ["{{ any }}", "{{ tag }}", "{{ user.id }}", "{{ found }}", "{{ length }}", "{{ uuid }}"]
      - post: { url: /b, json: ["{{ whole }}", "{{ second }}", "{{ named }}", "{{ link }}", "{{ csrf }}"] }
