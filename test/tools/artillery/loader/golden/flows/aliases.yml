# Steps and their options may be shared through aliases and merge keys.
config:
  target: "{{ $env.TARGET }}"
scenarios:
  - flow:
      - &login { post: &options { url: /login, headers: { x-team: web } } }
      - get: { <<: *options, url: /cart }
      - *login
