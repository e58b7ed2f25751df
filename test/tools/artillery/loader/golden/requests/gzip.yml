# Compressed responses are asked for and read.
config:
  target: "{{ $env.TARGET }}"
  defaults: { headers: { x-team: web } }
scenarios:
  - flow:
      - get: { url: /item, capture: { json: $.id, as: a } }
      - get: { url: /item, gzip: false, capture: { json: $.id, as: b } }
      - get: { url: "/{{ a }}/{{ b }}" }
