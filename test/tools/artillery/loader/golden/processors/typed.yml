config:
  target: "{{ $env.TARGET }}"
  processor: ../data/typed.mts
  plugins:
    fake-data: { numberInt: { min: 5, max: 5 }, stringAlpha: { length: 4 } }
scenarios:
  - flow:
      - function: choose
      - post: { url: /order, json: { size: "{{ size }}", count: "{{ $numberInt() }}", code: "~{{ $stringAlpha() }}~", older: "{{ $randNumber() }}" } }
