# With these options, any status but 200 ends the user.
config:
  target: "{{ $env.TARGET }}"
  plugins: { expect: { expectDefault200: true, reportFailuresAsErrors: true } }
scenarios:
  - flow:
      - get: { url: "/a?status=201" }
      - get: { url: /never }
