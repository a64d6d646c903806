use super::*;

const ENDPOINT: (&str, &str) = ("OTEL_EXPORTER_OTLP_ENDPOINT", "https://collector:4318");
const GRPC: (&str, &str) = ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc");

fn variables(set: &[(&'static str, &'static str)]) -> Variables {
    let set = set.to_vec();
    Variables::new(move |name| set.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()))
}

fn destination(own_endpoint: Option<&str>, set: &[(&'static str, &'static str)]) -> Option<Destination> {
    let mut variables = variables(set);
    let destination = variables.destination(own_endpoint, None).unwrap();
    assert!(variables.problems.is_empty(), "{:?}", variables.problems);
    destination
}

#[test]
fn nothing_is_contacted_unless_an_endpoint_is_named() {
    let set = [GRPC, ("OTEL_TRACES_EXPORTER", "otlp"), ("OTEL_EXPORTER_OTLP_ENDPOINT", "")];
    assert_eq!(destination(None, &set), None);
}

#[test]
fn the_endpoint_follows_the_specification_and_the_setting_takes_precedence() {
    let check = |own, set: &[_], protocol, url: &str| {
        let found = destination(own, set).unwrap();
        assert_eq!((found.protocol, found.endpoint.to_string()), (protocol, url.to_owned()));
    };
    check(None, &[ENDPOINT], Protocol::Http, "https://collector:4318/v1/traces");
    check(None, &[(ENDPOINT.0, "http://collector/otlp/")], Protocol::Http, "http://collector/otlp/v1/traces");
    let for_traces = ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "https://tempo/spans");
    check(None, &[ENDPOINT, for_traces], Protocol::Http, "https://tempo/spans");

    let without_scheme = (ENDPOINT.0, "collector:4317");
    let insecure = ("OTEL_EXPORTER_OTLP_INSECURE", "TRUE");
    check(None, &[GRPC, without_scheme], Protocol::Grpc, "https://collector:4317/");
    check(None, &[GRPC, without_scheme, insecure], Protocol::Grpc, "http://collector:4317/");
    check(None, &[GRPC, ENDPOINT, insecure], Protocol::Grpc, "https://collector:4318/");

    check(Some("http://own:4317"), &[ENDPOINT, for_traces], Protocol::Grpc, "http://own:4317/");
    let http = ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http/protobuf");
    check(Some("https://own:4318"), &[GRPC, http], Protocol::Http, "https://own:4318/v1/traces");
}

#[test]
fn each_switch_turns_the_export_off() {
    for switch in [
        ("OTEL_SDK_DISABLED", "True"),
        ("OTEL_TRACES_EXPORTER", "none"),
        ("OTEL_TRACES_SAMPLER", "always_off"),
    ] {
        assert_eq!(destination(Some("http://own:4317"), &[switch]), None, "{switch:?}");
    }
    assert!(destination(None, &[ENDPOINT, ("OTEL_SDK_DISABLED", "false")]).is_some());
}

#[test]
fn the_sampler_chooses_the_share_unless_the_setting_does() {
    let quarter = TraceShare::try_from(0.25).unwrap();
    for (sampler, argument, share) in [
        ("", "0.25", TraceShare::default()),
        ("always_on", "0.25", TraceShare::ALL),
        ("parentbased_always_off", "", TraceShare::NONE),
        ("parentbased_traceidratio", "0.25", quarter),
        ("traceidratio", "", TraceShare::ALL),
    ] {
        let set = [ENDPOINT, ("OTEL_TRACES_SAMPLER", sampler), ("OTEL_TRACES_SAMPLER_ARG", argument)];
        assert_eq!(destination(None, &set).unwrap().sample, share, "{sampler}");
        assert_eq!(variables(&set).destination(None, Some(quarter)).unwrap().unwrap().sample, quarter);
    }
}

#[test]
fn a_wrong_variable_is_named_and_has_no_effect() {
    let usual = destination(None, &[ENDPOINT]);
    for wrong in [
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"),
        ("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "5s"),
        ("OTEL_SDK_DISABLED", "1"),
        ("OTEL_TRACES_EXPORTER", "zipkin"),
        ("OTEL_TRACES_SAMPLER", "xray"),
    ] {
        let mut variables = variables(&[ENDPOINT, wrong]);
        assert_eq!(variables.destination(None, None).unwrap(), usual, "{wrong:?}");
        assert!(matches!(&variables.problems[..], [problem] if problem.starts_with(wrong.0)), "{wrong:?}");
    }
}

#[test]
fn a_wrong_endpoint_ends_the_start_only_as_a_setting() {
    let mut variables = variables(&[(ENDPOINT.0, "ftp://me:pa55word@collector")]);
    assert_eq!(variables.destination(None, None).unwrap(), None);
    let problems = variables.problems.concat();
    assert!(problems.contains(ENDPOINT.0) && !problems.contains("pa55word"), "{problems}");

    let error = variables.destination(Some("localhost:4317"), None).unwrap_err().to_string();
    assert!(error.contains("telemetry.otlp_endpoint"), "{error}");
}
