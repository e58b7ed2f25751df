# A threshold may name one endpoint.
config:
  target: "{{ $env.TARGET }}"
  plugins:
    ensure: { conditions: [{ expression: plugins.metrics-by-endpoint.response_time./slow.min > 250 }] }
scenarios:
  - flow:
      - get: { url: /fast }
      - get: { url: "/slow?delay=300" }
