# Every method, below the path of the target.
config:
  target: "{{ $env.TARGET }}/v1"
scenarios:
  - flow:
      - get: { url: /a }
      - post: { url: /b, body: plain }
      - put: { url: /c, json: [1, { a: null }] }
      - patch: { url: /d, json: { a: true } }
      - delete: { url: /e }
      - options: { url: /g }
      - get: { url: "{{ $env.TARGET }}/outside" }
      - get: { url: "{{ target }}/inside" }
      - head: { url: /f }
