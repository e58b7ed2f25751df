# Variables keep their types and may have any name.
# args: --variables {"given":4}
config:
  target: "{{ $env.TARGET }}"
  variables:
    n: 5
    vu: own
    my-name: [ada]
    shop: { city: Oslo }
    sizes: [[S, M]]
    colour: "{{ $env.COLOUR }}"
scenarios:
  - flow:
      - post: { url: "/{{ vu }}/{{ my-name }}/{{ shop.city }}", json: { n: "{{ n }}", shop: "{{ shop }}", c: "{{ colour }}", v: "{{ given }}" } }
      - loop: [{ get: { url: "/{{ $loopElement }}" } }]
        over: sizes
