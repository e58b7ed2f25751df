# A variable that nothing defines is undefined.
config:
  target: "{{ $env.TARGET }}"
scenarios:
  - flow:
      - post: { url: "/{{ nothing }}", json: { a: "{{ nothing }}", b: "is {{ nothing }}" }, qs: { c: "{{ nothing }}" } }
