//! Tests gRPC's own services: health and reflection.

use crate::cluster::{Cluster, TIMEOUT, connect_pinned};
use netguard_core::identity::Role;
use prost::Message as _;
use prost_types::FileDescriptorProto;
use std::collections::BTreeSet;
use tokio::time::timeout;
use tonic::{Code, Streaming, transport::Channel};
use tonic_health::pb::{
    HealthCheckRequest, HealthCheckResponse, health_check_response::ServingStatus,
    health_client::HealthClient,
};
use tonic_reflection::pb::{
    v1::{
        ServerReflectionRequest, server_reflection_client::ServerReflectionClient,
        server_reflection_request::MessageRequest, server_reflection_response::MessageResponse,
    },
    v1alpha,
};

async fn reflect(channel: &Channel, request: MessageRequest) -> Result<MessageResponse, Code> {
    let request = ServerReflectionRequest { host: String::new(), message_request: Some(request) };
    let mut client = ServerReflectionClient::new(channel.clone());
    let answers = client.server_reflection_info(tokio_stream::once(request)).await;
    let answer = answers.map_err(|status| status.code())?.into_inner().message().await.unwrap();
    Ok(answer.unwrap().message_response.unwrap())
}

async fn file(channel: &Channel, request: MessageRequest) -> FileDescriptorProto {
    let answer = reflect(channel, request).await;
    let Ok(MessageResponse::FileDescriptorResponse(files)) = &answer else { panic!("{answer:?}") };
    FileDescriptorProto::decode(files.file_descriptor_proto[0].as_slice()).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reflection_describes_each_listed_service_with_all_its_imports() {
    let cluster = Cluster::start().await;
    let channel = cluster.connect(&cluster.issue_admin(Role::AdminViewer, "bob")).await;
    let listed = reflect(&channel, MessageRequest::ListServices(String::new())).await;
    let Ok(MessageResponse::ListServicesResponse(listed)) = listed else { panic!("{listed:?}") };
    let services: Vec<_> = listed.service.into_iter().map(|service| service.name).collect();
    for expected in ["netguard.v1.AdminService", "netguard.v1.SensorService", "grpc.health.v1.Health"] {
        assert!(services.iter().any(|service| service == expected), "{services:?}");
    }
    assert!(!services.iter().any(|service| service.starts_with("netguard.peer.")), "{services:?}");

    let mut imports = Vec::new();
    for service in services {
        let found = file(&channel, MessageRequest::FileContainingSymbol(service.clone())).await;
        assert!(found.service.iter().any(|it| format!("{}.{}", found.package(), it.name()) == service));
        imports.extend(found.dependency);
    }
    let mut read = BTreeSet::new();
    while let Some(import) = imports.pop() {
        if read.insert(import.clone()) {
            imports.extend(file(&channel, MessageRequest::FileByFilename(import)).await.dependency);
        }
    }
    assert!(read.contains("google/protobuf/descriptor.proto"), "{read:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_versions_of_reflection_need_an_identity() {
    let cluster = Cluster::start().await;
    let anonymous = connect_pinned(&cluster.address(), cluster.owner.ca_spki_sha256().unwrap()).await;
    let refused = reflect(&anonymous, MessageRequest::ListServices(String::new())).await;
    assert_eq!(refused, Err(Code::Unauthenticated));

    let owner = cluster.connect(&cluster.owner).await;
    for (channel, expected) in [(anonymous, Err(Code::Unauthenticated)), (owner, Ok(()))] {
        let mut older = v1alpha::server_reflection_client::ServerReflectionClient::new(channel);
        let answer = older.server_reflection_info(tokio_stream::empty()).await;
        assert_eq!(answer.map(drop).map_err(|status| status.code()), expected);
    }
}

async fn next_status(watch: &mut Streaming<HealthCheckResponse>) -> ServingStatus {
    timeout(TIMEOUT, watch.message()).await.unwrap().unwrap().unwrap().status()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn health_follows_readiness_for_the_server_and_each_service() {
    let cluster = Cluster::start().await;
    let mut health = HealthClient::new(cluster.connect(&cluster.owner).await);
    let request = |service: &str| HealthCheckRequest { service: service.to_owned() };
    for service in ["", "netguard.v1.AdminService", "netguard.v1.SensorService"] {
        let mut watch = health.watch(request(service)).await.unwrap().into_inner();
        // The first answer may be from before the last change of readiness.
        while next_status(&mut watch).await != ServingStatus::Serving {}
        let blocker = cluster.running.readiness.block("test");
        assert_eq!(next_status(&mut watch).await, ServingStatus::NotServing, "{service}");
        drop(blocker);
        assert_eq!(next_status(&mut watch).await, ServingStatus::Serving, "{service}");
    }
    let of_peers = health.check(request("netguard.peer.v1.RaftService")).await;
    assert_eq!(of_peers.unwrap_err().code(), Code::NotFound);
}
