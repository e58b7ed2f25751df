# Columns are read by position, and numbers are cast.
config:
  target: "{{ $env.TARGET }}"
  phases: [{ duration: 1, arrivalCount: 4 }]
  payload: { path: ../data/people.csv, fields: [who, code, note], skipHeader: true, order: sequence }
scenarios:
  - flow:
      - post: { url: "/{{ who }}/{{ code }}", json: { who: "{{ who }}", code: "{{ code }}", note: "{{ note }}" } }
