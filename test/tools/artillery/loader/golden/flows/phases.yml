# Rates, ramps, pauses and counts start the same number of users.
config:
  target: "{{ $env.TARGET }}"
  phases:
    - { duration: "{{ $env.SECONDS }}", arrivalRate: "{{ $env.RATE }}" }
    - { pause: 500ms }
    - { duration: 2, arrivalRate: 2, rampTo: 6 }
    - { duration: 1, arrivalCount: 2 }
scenarios:
  - flow:
      - get: { url: /a }
