# In this plan each customer logs in once, then searches and opens products, and now and then uploads a photo.
# Start the shop with `loadswarm target`, then run `loadswarm run examples/shop/shop.yaml`.
name: shop
target: http://127.0.0.1:8080/shop
defaults:
  auth: { bearer: "{{ token }}" } # The login comes before the token exists, and so is sent without it.
  failOn: [error, status, capture]
data:
  customers: { csv: customers.csv, order: per-vu }

scenarios:
  customers:
    executor: constant-vus
    vus: 10
    duration: 1m
    vuSetup:
      - post: /login
        form: { user: "{{ user }}", password: "{{ password }}" }
        capture: { token: { json: $.token } }
    flow:
      - get: /products
        name: search
        query: { q: "{{ randomChoice(['kettle', 'lamp', 'chair', 'mug']) }}" }
        expect: { json: { $.items: { length: { gte: 1 } } } }
        capture: { ids: { json: "$.items[*].id" } }
      - loop: { over: ids, as: id }
        flow:
          - { get: "/products/{{ id }}", name: product }
      - choose:
          - { weight: 3, flow: [] }
          - weight: 1
            flow:
              - post: "/products/{{ ids[0] }}/photos"
                name: upload
                multipart:
                  caption: "Taken by {{ user }}"
                  photo: { file: photo.svg, type: image/svg+xml }
                expect: { status: 201 }
      - think: { min: 200ms, max: 1s }

thresholds:
  iteration_failed: ["rate<0.01"]
  checks: ["rate>0.99"]
  http_req_duration{name:search}: [{ threshold: "p(95)<100", level: warn }, "p(95)<500"]
