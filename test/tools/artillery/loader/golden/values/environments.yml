# An environment is merged into the config, item by item.
# args: -e staging
config:
  phases: [{ duration: 1, arrivalCount: 1 }]
  variables: { tier: free }
  environments:
    staging:
      target: "{{ $env.TARGET }}/staging"
      phases: [{ arrivalCount: 2 }]
      variables: { tier: gold }
scenarios:
  - flow:
      - get: { url: "/{{ $environment }}/{{ tier }}" }
