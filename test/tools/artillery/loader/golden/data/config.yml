config:
  target: "{{ $env.TARGET }}"
  variables: { tier: gold }
  environments:
    twice: { phases: [{ duration: 1, arrivalCount: 2 }] }
