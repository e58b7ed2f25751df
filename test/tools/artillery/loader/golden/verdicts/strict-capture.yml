# A capture that finds nothing ends the user.
config:
  target: "{{ $env.TARGET }}"
  plugins: { ensure: { maxErrorRate: 1 } }
scenarios:
  - flow:
      - get: { url: /item, capture: { json: $.missing, as: a } }
      - get: { url: /never }
