config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 1 }]
  processor: ../data/jar.cjs
scenarios:
  - flow:
      - get: { url: /login, beforeRequest: show }
      - get: { url: /secure, beforeRequest: show }
      - get: { url: /added, beforeRequest: [add, show] }
      - get: { url: /without, beforeRequest: withoutJar }
      - get: { url: /foreign, beforeRequest: foreignJar }
      - get: { url: /moved, afterResponse: note }
      - post: { url: /noted, json: "{{ noted }}" }
      - get: { url: /removed, beforeRequest: remove }
      - get: { url: /cleared, beforeRequest: clear }
      - get: { url: /login }
      - function: disable
      - get: { url: /disabled }
      - function: enable
      - get: { url: /caf%C3%A9/set, qs: { set: "escaped=1; Path=/caf%C3%A9" } }
      - get: { url: /caf%C3%A9/sent }
      - get: { url: /moved, qs: { set: "sid=; Path=/; Max-Age=0" } }
      - get: { url: /out }
      - get: { url: /moved, qs: { set: "foreign=1; Domain=other.test" } }
