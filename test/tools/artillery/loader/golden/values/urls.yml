# Variables in a URL are not encoded, so one can hold a path and a query.
config:
  target: "{{ $env.TARGET }}"
scenarios:
  - flow:
      - get: { url: /item, capture: [{ json: $.next, as: next }, { json: $.owner.mail, as: mail }] }
      - get: { url: "{{ next }}" }
      - get: { url: "/via{{ next }}&mail={{ mail }}" }
      - get: { url: "/{{ mail }}/{{ $env.COLOUR }}/{{ $processEnvironment.RATE }}" }
