# before and after run once, and every user starts with the variables of before.
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 2 }]
before:
  flow: [{ post: { url: /login, capture: { json: $.token, as: token } } }, { get: { url: "/a?status=500" } }]
after:
  flow: [{ post: { url: "/logout/{{ token }}" } }]
scenarios:
  - flow:
      - get: { url: "/a/{{ token }}" }
      - get: { url: /item, capture: { header: x-token, as: token } }
      - get: { url: "/b/{{ token }}" }
