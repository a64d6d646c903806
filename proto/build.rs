//! Generates the Rust code of the protocol files.

#[path = "build/operations.rs"]
mod operations;
#[path = "build/rest.rs"]
mod rest;
#[path = "build/services.rs"]
mod services;

use prost::Message;
use tonic_prost_build::manual;

const CODEC: &str = "crate::grpc::codec::SmallBuffers";

/// Messages that the types of `src/json` contain as they are, so that the names of their fields must stay.
const SHOWN_AS_JSON: [&str; 18] = [
    "WebsiteConnection",
    "AccessOverview",
    "ListOverview",
    "RuleOverview",
    "SiteOverview",
    "SiteReport",
    "ExpectedPeer",
    "LabelCount",
    "MeasureDrift",
    "ModelBudget",
    "ModelFigures",
    "ModelThreshold",
    "OtherHosts",
    "QualityFigure",
    "SafetyLimits",
    "Suspect",
    "Suspects",
    "WeighedSign",
];

/// Generates the Rust code. protox compiles the files, so that no protoc has to be installed.
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut compiler = protox::Compiler::new(["proto"])?;
    compiler.include_source_info(true).include_imports(true).open_files([
        "netguard/v1/types.proto",
        "netguard/v1/alerts.proto",
        "netguard/v1/content.proto",
        "netguard/v1/sensor.proto",
        "netguard/v1/responder.proto",
        "netguard/v1/enroll.proto",
        "netguard/v1/intel.proto",
        "netguard/v1/report.proto",
        "netguard/v1/relay.proto",
        "netguard/v1/people.proto",
        "netguard/v1/session.proto",
        "netguard/v1/admin.proto",
        "netguard/peer/v1/peer.proto",
    ])?;
    let files = compiler.file_descriptor_set();
    let out = std::path::PathBuf::from(std::env::var("OUT_DIR")?);
    std::fs::write(out.join("netguard.fds.bin"), files.encode_to_vec())?;
    let pool = compiler.descriptor_pool();
    let methods = operations::methods(&pool)?;
    std::fs::write(out.join("methods.rs"), operations::role_table(&methods))?;
    std::fs::write(out.join("forwarded_calls.rs"), operations::forwarded_calls(&methods))?;
    std::fs::write(out.join("change.rs"), operations::changes(&pool, &methods)?)?;
    std::fs::write(out.join("change_metadata.rs"), operations::change_metadata(&methods))?;
    let mut builder = prost_build::Config::new();
    builder.service_generator(Box::new(services::Generator));
    rest::derive_requests(&pool, &mut builder);
    for name in SHOWN_AS_JSON {
        let derive = "#[derive(serde::Serialize, schemars::JsonSchema)]";
        builder.type_attribute(format!(".netguard.v1.{name}"), derive);
    }
    builder
        .bytes([
            ".netguard.peer.v1.ForwardedEvidence",
            ".netguard.v1.ContentPart",
            ".netguard.v1.AccessSettings",
            ".netguard.v1.Delta.packed",
            ".netguard.v1.SnapshotPart.packed",
        ])
        .btree_map([".netguard.v1.AccessSettings"])
        .compile_fds(files)?;
    manual::Builder::new().compile(&[ingest()]);
    // Compiled separately, because it is Envoy's interface. Responders serve it, and the role table does not
    // contain it.
    let envoy = protox::compile(["envoy/service/auth/v3/external_auth.proto"], ["proto"])?;
    tonic_prost_build::configure().compile_fds(envoy)?;
    println!("cargo:rerun-if-changed=proto");
    Ok(())
}

/// Describes a `SensorService` whose evidence stays encoded, see `src/ingest.rs`.
fn ingest() -> manual::Service {
    let stream = manual::Method::builder()
        .name("stream_evidence")
        .route_name("StreamEvidence")
        .input_type("crate::ingest::SensorMessage")
        .output_type("crate::v1::SensorInstruction")
        .codec_path(CODEC)
        .client_streaming()
        .server_streaming();
    manual::Service::builder().name("SensorService").package("netguard.v1").method(stream.build()).build()
}
