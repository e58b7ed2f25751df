# Default cookies are stored again before every request.
config:
  target: "{{ $env.TARGET }}"
  http: { defaults: { cookie: { sid: first, theme: dark } } }
scenarios:
  - flow:
      - get: { url: /a }
      - post: { url: /login }
      - get: { url: /b }
