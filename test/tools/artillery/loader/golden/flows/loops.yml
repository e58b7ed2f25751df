# Loops count, go over lists and may be nested.
config:
  target: "{{ $env.TARGET }}"
scenarios:
  - flow:
      - get:
          url: /item
          capture:
            - { json: $.id, as: id }
            - { json: $.name, as: name }
            - { json: $.owner, as: owner }
            - { json: $.tags, as: tags }
      - { loop: [{ get: { url: "/count/{{ $loopCount }}" } }], count: 2 }
      - { loop: [{ get: { url: "/range/{{ $loopCount }}" } }], count: 3-6 }
      - { loop: [{ get: { url: "/user/{{ i }}" } }], count: "{{ owner.user-id }}", loopValue: i }
      - { loop: [{ get: { url: "/over/{{ $loopCount }}/{{ $loopElement }}" } }], over: [a, "b{{ id }}"] }
      - over: tags
        loopElement: tag
        loopValue: t
        loop: [{ loop: [{ post: { url: "/{{ tag }}", json: { n: "{{ $loopCount }}" } } }], count: 2 }]
