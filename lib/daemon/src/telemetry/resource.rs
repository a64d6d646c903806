//! Describes this process to a tracing system.

use super::destination::Variables;
use opentelemetry::KeyValue;
use opentelemetry_sdk::{
    Resource,
    resource::{EnvResourceDetector, ResourceDetector as _, TelemetryResourceDetector},
};
use percent_encoding::percent_decode_str;
use std::fs;

/// The attributes of this program's pod, and the variables in which the chart passes them. They are apart from
/// `OTEL_RESOURCE_ATTRIBUTES`, so that they remain when an operator sets that.
const POD_ATTRIBUTES: [(&str, &str); 4] = [
    ("k8s.namespace.name", "NETGUARD_POD_NAMESPACE"),
    ("k8s.node.name", "NETGUARD_NODE_NAME"),
    ("k8s.pod.name", "NETGUARD_POD_NAME"),
    ("k8s.pod.uid", "NETGUARD_POD_UID"),
];

/// Returns the attributes of all spans. `OTEL_RESOURCE_ATTRIBUTES` replaces those of the program, and
/// `OTEL_SERVICE_NAME` replaces both.
pub(super) fn describe(service: &'static str, variables: &Variables) -> Resource {
    let host = fs::read_to_string("/proc/sys/kernel/hostname").ok();
    let attribute = |key: &'static str, variable| Some(KeyValue::new(key, variables.get(variable)?));
    let configured = EnvResourceDetector::new().detect();
    // The library leaves out the decoding that the specification requires.
    let decoded = configured.iter().map(|(key, value)| {
        let value = percent_decode_str(&value.as_str()).decode_utf8_lossy().into_owned();
        KeyValue::new(key.clone(), value)
    });
    Resource::builder_empty()
        .with_detector(Box::new(TelemetryResourceDetector))
        .with_service_name(service)
        .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
        .with_attributes(host.map(|host| KeyValue::new("host.name", host.trim().to_owned())))
        .with_attributes(POD_ATTRIBUTES.into_iter().filter_map(|(key, variable)| attribute(key, variable)))
        .with_attributes(decoded)
        .with_attributes(attribute("service.name", "OTEL_SERVICE_NAME"))
        .build()
}
