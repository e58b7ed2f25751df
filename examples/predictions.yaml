# This plan calls a gRPC method. Start the server with `loadswarm target --grpc-port 50051`.
name: predictions
target: http://127.0.0.1:50051
protos: target/prediction.proto

scenarios:
  classify:
    executor: constant-arrival-rate
    rate: 200/s
    duration: 30s
    flow:
      - grpc: prediction.PredictionService/GetPrediction
        message: { text: "{{ text }}" }
        expect: { status: OK, maxDuration: 250ms }
        capture: { id: { json: "$.predictionId" } }

data:
  texts:
    fields: [text]
    rows: [["my invoice is wrong"], ["the app has a bug"], ["thanks, great work"], ["where is the exit?"]]

thresholds:
  http_req_duration: ["p(95)<100"]
  http_req_failed: ["rate<0.01"]
  checks: ["rate>0.99"]
