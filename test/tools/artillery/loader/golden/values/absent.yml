# A captured null is a value, and a member or a header without a value is left out.
config:
  target: "{{ $env.TARGET }}"
  plugins: { expect: {} }
scenarios:
  - flow:
      - get:
          url: /odd
          capture: [{ json: $.box.none, as: none }, { json: $.box, as: box }]
          expect: [{ matchesRegexp: zero }]
      - post: { url: /json, json: { a: "{{ none }}", b: "{{ box.typo }}" }, headers: { x-a: "{{ box.typo }}" } }
      - post: { url: /form, form: { a: "{{ box }}" }, qs: { b: "{{ box }}" } }
