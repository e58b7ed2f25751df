# This endurance test holds the usual number of users for eight hours, so that a leak shows in target_memory.
# Start the service with `loadswarm target`, then run `loadswarm run examples/model-serving/endurance.yaml`.
name: model-serving-endurance
target: http://127.0.0.1:8080
observe: { url: /metrics } # The service's own Prometheus endpoint gives target_cpu and target_memory.
data:
  texts: { csv: texts.csv, order: random }

scenarios:
  users:
    executor: constant-vus
    vus: 400
    duration: 8h
    flow:
      - per: vu # Each VU stays in one class.
        choose:
          - weight: 7
            flow:
              - &predict
                post: /predict
                name: normal
                json: { text: "{{ text }}" }
                expect: { status: 200, json: { $.category: "{{ category }}" } }
              - think: { min: 500ms, max: 1500ms }
          - weight: 2
            flow:
              - { <<: *predict, name: high-load }
              - think: { min: 50ms, max: 150ms }
          - weight: 1
            flow:
              - loop: { count: { min: 5, max: 15 } }
                flow: [{ <<: *predict, name: burst }]
              - think: { min: 1s, max: 3s }

# A warning shows in every output, and only the second level of each pair fails the run.
thresholds:
  http_req_duration:
    - { threshold: "p(50)<10", level: warn }
    - "p(50)<50"
    - { threshold: "p(95)<50", level: warn }
    - "p(95)<200"
    - { threshold: "p(99)<100", level: warn }
    - "p(99)<500"
  http_reqs: [{ threshold: "rate>1000", level: warn }, "rate>500"]
  http_req_failed: [{ threshold: "rate<0.001", level: warn }, "rate<0.01"]
  target_cpu: [{ threshold: "max<70", level: warn }, "max<90"] # In percent of one core.
  target_memory: [{ threshold: "max<1e9", level: warn }, "max<2e9"] # In bytes.
