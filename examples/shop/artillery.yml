# In this Artillery file each customer logs in, searches and opens a product.
# Start the shop with `loadswarm target`, then run `loadswarm artillery run examples/shop/artillery.yml`.
config:
  target: http://127.0.0.1:8080
  phases:
    - { duration: 5, arrivalRate: 4 } # This is the total of the swarm, however many agents it has.
  payload: { path: customers.csv, fields: [user, password], skipHeader: true }
  variables: { thing: [kettle, lamp, chair, mug] }
  plugins: { expect: {} }
scenarios:
  - name: browse
    flow:
      - post:
          url: /shop/login
          form: { user: "{{ user }}", password: "{{ password }}" }
          capture: { json: $.token, as: token }
      - get:
          url: /shop/products?q={{ thing }}
          headers: { authorization: "Bearer {{ token }}" }
          capture: { json: "$.items[0].id", as: id }
      - get:
          url: /shop/products/{{ id }}
          headers: { authorization: "Bearer {{ token }}" }
          expect: [{ statusCode: 200 }, { hasProperty: price }]
