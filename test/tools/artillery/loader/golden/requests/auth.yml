# Basic credentials may come from variables.
config:
  target: "{{ $env.TARGET }}"
  variables: { user: bob }
scenarios:
  - flow:
      - get: { url: /a, auth: { user: ada, pass: secret } }
      - get: { url: /b, auth: { user: "{{ user }}", pass: "p-{{ user }}" } }
