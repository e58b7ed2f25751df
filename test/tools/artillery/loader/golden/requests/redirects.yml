# Redirects are followed unless a request says otherwise.
config:
  target: "{{ $env.TARGET }}"
  http: { pool: 1 }
scenarios:
  - flow:
      - get: { url: /moved }
      - get: { url: /moved, followRedirect: false, capture: { header: location, as: to } }
      - get: { url: "{{ to }}?by=hand" }
