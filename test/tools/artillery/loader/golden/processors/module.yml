config:
  target: "{{ $env.TARGET }}"
  processor: ../data/module.mjs
  plugins: { expect: {}, metrics-by-endpoint: { useOnlyRequestNames: true } }
before:
  flow: [{ function: logIn }, { get: { url: /item, capture: { json: $.id, as: id } } }]
scenarios:
  - flow:
      - get:
          url: "/item?id={{ id }}"
          name: item
          beforeRequest: authorise
          afterResponse: remember
          expect:
            - statusCode: 200
            - contentType: json
            - hasProperty: owner.mail
            - jmespath: "contains(tags, 'x')"
            - headerEquals: [x-token, T-1]
            - equals: ["{{ owner.mail }}", nobody]
      - post: { url: /owner, form: { mail: "{{ owner.mail }}" } }
after:
  flow: [{ function: close }, { get: { url: /bye, qs: { last: "{{ last }}" } } }]
