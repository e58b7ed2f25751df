config:
  target: "{{ $env.TARGET }}/v2"
  phases: [{ duration: 1, arrivalCount: 2 }]
  processor: ../data/hooks.cjs
  variables: { path: /chosen }
  defaults: { headers: { x-colour: "{{ $env.COLOUR }}" } }
  plugins:
    apdex: { threshold: 60000 }
    ensure:
      thresholds: [{ basket size.max: 4 }]
      conditions: [{ expression: "users.seen == 4 or http.requests < 1" }]
scenarios:
  - name: shop
    beforeScenario: [count, readLate]
    afterScenario: farewell
    beforeRequest: mark
    flow:
      - post: { url: /item, json: { user: "{{ user }}", order: "{{ order }}" }, beforeRequest: sign, afterResponse: note, capture: { json: $.id, as: id } }
      - put: { url: "{{ path }}", json: { seen: "{{ seen }}", lengths: "{{ lengths }}", none: "{{ none }}" } }
      - loop: [{ get: { url: "/round/{{ $loopCount }}", name: round } }]
        whileTrue: more
      - get: { url: /first, ifTrue: isFirst }
      - get: { url: /second, ifTrue: "user > 1 and id in (6, 7)" }
      - post: { url: /moved, body: kept }
