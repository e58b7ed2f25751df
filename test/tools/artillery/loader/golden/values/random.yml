# Functions give a new text at every use, whereas $uuid belongs to the user.
# random
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalRate: 25 }]
scenarios:
  - flow:
      - get: { url: "/{{ $randomNumber(1, 2) }}/{{ $uuid }}" }
      - post: { url: "/{{ $uuid }}", json: { n: "{{ $randomNumber(4, 4) }}", a: "~{{ $randomString() }}~", b: "~{{ $randomString(3) }}~" } }
