# Every expectation holds.
config:
  target: "{{ $env.TARGET }}"
  plugins: { expect: {} }
scenarios:
  - flow:
      - get:
          url: /item
          capture: { json: $.id, as: id }
          expect:
            - statusCode: [200, 201]
            - notStatusCode: 500
            - contentType: json
            - hasHeader: x-token
            - headerEquals: [x-token, T-1]
            - hasProperty: same[1].n
            - notHasProperty: error
            - equals: ["{{ id }}", 7]
            - cdnHit: true
            - jmespath: "owner.mail == 'a@b.test' && length(tags) > `1`"
      - get:
          url: /page
          expect: [{ contentType: text/html }, { matchesRegexp: 'K-\d+' }, { matchesRegexp: csrf }]
      - get: { url: "/a?status=404", expect: { statusCode: 404 } }
