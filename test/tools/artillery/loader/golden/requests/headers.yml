# The defaults under http hide the older ones, and a request's own headers win.
config:
  target: "{{ $env.TARGET }}"
  defaults: { headers: { x-old: hidden } }
  http: { defaults: { headers: { X-Team: web, x-colour: "{{ $env.COLOUR }}" } }, distributedTracing: true }
scenarios:
  - flow:
      - get: { url: /a }
      - get: { url: /b, headers: { x-team: own, User-Agent: probe/1, x-count: 3 } }
      - post: { url: /c, headers: { content-type: application/vnd.shop+json }, json: { a: 1 } }
