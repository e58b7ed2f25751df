# The options of Artillery's clients apply, and parallel steps share the user's one connection.
config:
  target: "https://{{ $env.HOST }}"
  phases: [{ duration: 1, arrivalCount: 1 }]
  ws: { rejectUnauthorized: false, origin: "http://shop.test", auth: "ann:pw" }
  payload: { path: ../data/codes.csv, fields: [code], options: { cast: false } }
before:
  flow:
    - parallel:
        - get: { url: "/a?delay=50", https: &insecure { rejectUnauthorized: false } }
        - get: { url: /b, https: *insecure, searchParams: { q: a b }, username: ann, password: pw }
    - get: { url: /c, https: *insecure, headers: { te: trailers, keep-alive: timeout=5 } }
scenarios:
  - engine: ws
    flow: [{ connect: "wss://{{ $env.HOST }}/" }, { send: "code {{ code }}" }, { think: 1 }]
