config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 6 }]
  processor: ../data/hooks.cjs
  plugins: { ensure: { maxErrorRate: 50 } }
scenarios:
  - onError: countError
    flow:
      - function: count
      - get: { url: /refused, ifTrue: "user == 1", afterResponse: refuseResponse }
      - get: { url: /reset, ifTrue: "user == 2" }
      - get: { url: /page, ifTrue: "user == 3", capture: { json: $.id, as: id } }
      - get: { url: /body, ifTrue: "user == 4", json: { a: 1 } }
      - get: { url: "{{ nowhere }}", ifTrue: "user == 5" }
      - function: refuse
      - get: { url: /never }
