# A failed expectation fails the run, and the user goes on.
config:
  target: "{{ $env.TARGET }}"
  plugins: { expect: {} }
scenarios:
  - flow:
      - get: { url: /item, expect: [{ hasProperty: missing }] }
      - get: { url: /b }
