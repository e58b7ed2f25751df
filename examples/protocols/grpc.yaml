# Calls the RouteGuide service of gRPC's tutorials in all four ways. The agents get its types by server reflection. For a
# server without reflection, write `protos: route_guide.proto` instead.
name: grpc
target: http://127.0.0.1:50051
protos: { reflect: true }

scenarios:
  routes:
    executor: constant-arrival-rate
    rate: 20/s
    duration: 30s
    http: { version: 2, streams: 100 }
    flow:
      - grpc: routeguide.RouteGuide/GetFeature
        message: { latitude: 409146138, longitude: -746188906 }
        expect: { status: OK }
      - grpc: routeguide.RouteGuide/ListFeatures
        message:
          lo: { latitude: 400000000, longitude: -750000000 }
          hi: { latitude: 420000000, longitude: -730000000 }
        stream: { maxMessages: 10 }
        expect: { messages: { gte: 1 } }
        capture: { north: { json: "$[0].location.latitude" } }
      - grpc: routeguide.RouteGuide/RecordRoute
        message: { latitude: "{{ north }}", longitude: -746188906 }
        stream: { repeat: 5, interval: 50ms }
        expect: { json: { $.pointCount: 5 } }
      - grpc: routeguide.RouteGuide/RouteChat
        messages:
          - { location: { latitude: "{{ iterationInTest }}" }, message: first }
          - { location: { latitude: "{{ iterationInTest }}" }, message: second }
        expect: { messages: { gte: 1 } }

thresholds:
  http_req_failed: ["rate<0.01"]
  grpc_req_duration: ["p(95)<500"]
  grpc_streams_msgs_received: ["count>0"]
