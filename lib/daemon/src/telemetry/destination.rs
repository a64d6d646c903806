//! Decides where traces go, from the section `telemetry` and the standard variables of OpenTelemetry.
//!
//! The library itself reads the variables for headers, compression and batches.
//!
//! Invariants: there is no destination unless a setting or a variable names one. A variable that cannot be used is
//! logged and never ends the start. No message repeats the endpoint of a variable, which may contain a secret.

use super::TraceShare;
use crate::tls::TlsConfig;
use anyhow::Context as _;
use http::Uri;
use std::{env, path::PathBuf, time::Duration};

/// The specification's default for one export.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);
/// The path that OTLP over HTTP appends to a collector's address.
const TRACES_PATH: &str = "/v1/traces";

/// The transport of OTLP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Grpc,
    Http,
}

/// A collector, and the traces that it gets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Destination {
    /// Has a host and the scheme `http` or `https`. For HTTP, it includes the path.
    pub(super) endpoint: Uri,
    pub(super) protocol: Protocol,
    pub(super) tls: TlsConfig,
    pub(super) timeout: Duration,
    /// The share of the traces without a decision.
    pub(super) sample: TraceShare,
}

impl Destination {
    pub(super) fn uses_tls(&self) -> bool {
        self.endpoint.scheme_str() == Some("https")
    }

    pub(super) fn host(&self) -> &str {
        self.endpoint.host().unwrap_or_default()
    }

    pub(super) fn port(&self) -> u16 {
        self.endpoint.port_u16().unwrap_or(if self.uses_tls() { 443 } else { 80 })
    }

    /// Returns host and port, without a password or path.
    pub(super) fn address(&self) -> String {
        format!("{}:{}", self.host(), self.port())
    }
}

/// Returns the value of a variable.
type Lookup = dyn Fn(&str) -> Option<String>;

/// Reads the variables of OpenTelemetry, and collects what is wrong with them until the log is set up.
pub(super) struct Variables {
    lookup: Box<Lookup>,
    pub(super) problems: Vec<String>,
}

impl Variables {
    pub(super) fn of_process() -> Self {
        Self::new(|name| env::var(name).ok())
    }

    pub(super) fn new(lookup: impl Fn(&str) -> Option<String> + 'static) -> Self {
        Self { lookup: Box::new(lookup), problems: Vec::new() }
    }

    /// Returns a variable. An empty one counts as not set.
    pub(super) fn get(&self, name: &str) -> Option<String> {
        (self.lookup)(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
    }

    /// Returns the destination, if traces are exported. `own_endpoint` and `own_sample` are the settings, which take
    /// precedence over their variables.
    ///
    /// Errors: `own_endpoint` is not a URL.
    pub(super) fn destination(
        &mut self,
        own_endpoint: Option<&str>,
        own_sample: Option<TraceShare>,
    ) -> anyhow::Result<Option<Destination>> {
        let protocol = self.protocol(if own_endpoint.is_some() { Protocol::Grpc } else { Protocol::Http });
        let endpoint = match own_endpoint {
            Some(own) => Some(parse_base_url(own, protocol).with_context(|| {
                format!("telemetry.otlp_endpoint: `{own}` is not of the form http://host:4317 or https://host:4317")
            })?),
            None => self.endpoint(protocol),
        };
        let Some(endpoint) = endpoint else { return Ok(None) };
        if self.is_turned_off() {
            return Ok(None);
        }
        let Some(sample) = own_sample.or_else(|| self.sample()) else { return Ok(None) };
        let file = |name| self.exporter_option(name).map(|(_, path)| PathBuf::from(path));
        let tls = TlsConfig {
            ca_file: file("CERTIFICATE"),
            certificate_file: file("CLIENT_CERTIFICATE"),
            key_file: file("CLIENT_KEY"),
            fingerprint: Vec::new(),
        };
        Ok(Some(Destination { endpoint, protocol, tls, timeout: self.timeout(), sample }))
    }

    /// Returns name and value of an option of the exporter. Its form for traces takes precedence over that for all
    /// signals.
    fn exporter_option(&self, option: &str) -> Option<(String, String)> {
        let names = [format!("OTEL_EXPORTER_OTLP_TRACES_{option}"), format!("OTEL_EXPORTER_OTLP_{option}")];
        names.into_iter().find_map(|name| self.get(&name).map(|value| (name, value)))
    }

    fn ignore(&mut self, name: &str, value: &str, expected: &str) {
        self.problems.push(format!("{name}={value} is ignored: write {expected}"));
    }

    fn is_true(&mut self, name: &str, value: &str) -> bool {
        let is_true = value.eq_ignore_ascii_case("true");
        if !is_true && !value.eq_ignore_ascii_case("false") {
            self.ignore(name, value, "true or false");
        }
        is_true
    }

    fn is_turned_off(&mut self) -> bool {
        const DISABLED: &str = "OTEL_SDK_DISABLED";
        const EXPORTER: &str = "OTEL_TRACES_EXPORTER";
        if self.get(DISABLED).is_some_and(|value| self.is_true(DISABLED, &value)) {
            return true;
        }
        let Some(exporters) = self.get(EXPORTER) else { return false };
        if exporters.eq_ignore_ascii_case("none") {
            return true;
        }
        if !exporters.eq_ignore_ascii_case("otlp") {
            self.ignore(EXPORTER, &exporters, "otlp or none");
        }
        false
    }

    fn protocol(&mut self, default: Protocol) -> Protocol {
        let Some((name, value)) = self.exporter_option("PROTOCOL") else { return default };
        match value.to_ascii_lowercase().as_str() {
            "grpc" => Protocol::Grpc,
            "http/protobuf" => Protocol::Http,
            _ => {
                self.ignore(&name, &value, "grpc or http/protobuf");
                default
            }
        }
    }

    fn endpoint(&mut self, protocol: Protocol) -> Option<Uri> {
        let (name, value) = self.exporter_option("ENDPOINT")?;
        let endpoint = if protocol == Protocol::Grpc && !value.contains("://") {
            let insecure = self.exporter_option("INSECURE");
            let is_insecure = insecure.is_some_and(|(name, value)| self.is_true(&name, &value));
            let scheme = if is_insecure { "http" } else { "https" };
            parse_url(&format!("{scheme}://{value}"))
        } else if name == opentelemetry_otlp::OTEL_EXPORTER_OTLP_TRACES_ENDPOINT {
            parse_url(&value)
        } else {
            parse_base_url(&value, protocol)
        };
        if endpoint.is_none() {
            self.problems
                .push(format!("no traces are exported: {name} is not a URL such as https://host:4318"));
        }
        endpoint
    }

    fn timeout(&mut self) -> Duration {
        let Some((name, value)) = self.exporter_option("TIMEOUT") else { return DEFAULT_TIMEOUT };
        match value.parse::<u64>() {
            Ok(milliseconds @ 1..) => Duration::from_millis(milliseconds),
            _ => {
                self.ignore(&name, &value, "a number of milliseconds above 0");
                DEFAULT_TIMEOUT
            }
        }
    }

    /// Returns the share that the sampler chooses, or `None` if it lets no span through. A decision samples its trace
    /// afterwards, so the samplers that follow a parent differ from the others only when they are off.
    fn sample(&mut self) -> Option<TraceShare> {
        const SAMPLER: &str = "OTEL_TRACES_SAMPLER";
        let Some(sampler) = self.get(SAMPLER) else { return Some(TraceShare::default()) };
        match sampler.to_ascii_lowercase().as_str() {
            "always_off" => None,
            "parentbased_always_off" => Some(TraceShare::NONE),
            "always_on" | "parentbased_always_on" => Some(TraceShare::ALL),
            "traceidratio" | "parentbased_traceidratio" => Some(self.ratio()),
            _ => {
                let expected = "always_on, always_off or traceidratio, with or without parentbased_";
                self.ignore(SAMPLER, &sampler, expected);
                Some(TraceShare::default())
            }
        }
    }

    fn ratio(&mut self) -> TraceShare {
        const ARGUMENT: &str = "OTEL_TRACES_SAMPLER_ARG";
        let Some(argument) = self.get(ARGUMENT) else { return TraceShare::ALL };
        let share = argument.parse::<f64>().ok().and_then(|ratio| TraceShare::try_from(ratio).ok());
        share.unwrap_or_else(|| {
            self.ignore(ARGUMENT, &argument, "a number from 0 to 1");
            TraceShare::ALL
        })
    }
}

/// Parses the address of a collector for all signals.
fn parse_base_url(base: &str, protocol: Protocol) -> Option<Uri> {
    let url = parse_url(base)?;
    match protocol {
        Protocol::Grpc => Some(url),
        Protocol::Http => parse_url(&format!("{}{TRACES_PATH}", base.trim_end_matches('/'))),
    }
}

fn parse_url(text: &str) -> Option<Uri> {
    let url: Uri = text.parse().ok()?;
    let is_web = matches!(url.scheme_str(), Some("http" | "https"));
    (is_web && url.host().is_some_and(|host| !host.is_empty())).then_some(url)
}

#[cfg(test)]
mod tests;
