# For the profile `monitoring` of compose.yaml: traces in memory, and every port on loopback.
receivers:
  otlp: {protocols: {grpc: {endpoint: "127.0.0.1:4317"}}}
exporters:
  jaeger_storage_exporter: {trace_storage: recent}
extensions:
  jaeger_storage: {backends: {recent: {memory: {max_traces: 20000}}}}
  jaeger_query:
    storage: {traces: recent}
    http: {endpoint: "127.0.0.1:16686"}
    grpc: {endpoint: "127.0.0.1:16685"}
service:
  extensions: [jaeger_storage, jaeger_query]
  pipelines:
    traces: {receivers: [otlp], exporters: [jaeger_storage_exporter]}
  telemetry: {metrics: {level: none}}
