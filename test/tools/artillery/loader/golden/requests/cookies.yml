# Cookies of the file and of the target share one jar.
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 2 }]
scenarios:
  - flow:
      - get: { url: /a }
      - post: { url: /login }
      - get: { url: /shop/b, cookie: { cart: 1 } }
      - get: { url: /c }
      - get: { url: /d, cookie: { sid: mine } }
      - post: { url: /login }
      - get: { url: /e }
