# Several payloads, without a header, without casting and as a whole.
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 3 }]
  payload:
    - { path: ../data/prices.csv, fields: [sku, price], delimiter: ;, cast: false, order: sequence }
    - { path: ../data/people.csv, fields: [who, code], skipHeader: true, loadAll: true, name: people }
scenarios:
  - flow:
      - post: { url: /a, json: { sku: "{{ sku }}", price: "{{ price }}" } }
      - get: { url: /item, capture: { json: $.id, as: sku } }
      - loop: [{ post: { url: "/{{ sku }}/{{ $loopElement.who }}", json: "{{ $loopElement }}" } }]
        over: people
