# This plan takes its variables from a CSV file. The file is read when the plan is published and is embedded in the
# plan. Each iteration picks its row by its iteration number.
name: data
target: http://127.0.0.1:8080
scenarios:
  classify:
    executor: constant-arrival-rate
    rate: 100/s
    duration: 30s
    flow:
      - post: /predict
        name: predict
        json: { text: "{{ text }}" }
        expect: { status: 200 }
        capture: { prediction: { json: $.prediction_id } }
data:
  texts: { csv: data.csv }
thresholds:
  http_req_duration: ["p(95)<200"]
  checks: ["rate>0.99"]
