//! Pauses and packets, between an owner at one coordinator and sensors at another.

use crate::{agent::Agent, cluster::Cluster, multiple_coordinators::add_coordinator};
use netguard_proto::v1::{sensor_instruction::Of as Instruction, sensor_message::Of as Message, *};
use tonic::Code;

async fn next_request(sensor: &mut Agent) -> PacketsInstruction {
    let last = sensor.receive(|it| matches!(it, Instruction::Packets(_))).await.pop();
    let Some(Instruction::Packets(request)) = last else { unreachable!() };
    request
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pause_is_bounded_and_can_end_at_one_sensor() {
    let cluster = Cluster::start().await;
    let (mut owner, mut sensors) = (cluster.owner().await, Vec::new());
    for name in ["web-1", "web-2"] {
        let mut sensor = Agent::join_at(&cluster, &cluster.running, "sensor", name).await;
        sensor.report(vec![], vec![]).await;
        sensors.push(sensor);
    }
    let set = |sensor: &str, paused, seconds| SetCaptureRequest {
        sensor: sensor.into(),
        paused,
        seconds,
        reason: String::new(),
    };
    for (sensor, seconds, why) in [("web-1", 86_401, "1s to 1d"), ("web-3", 0, "no sensor")] {
        let refused = owner.set_capture(set(sensor, true, seconds)).await.unwrap_err();
        assert!(refused.message().contains(why), "{refused}");
    }

    owner.set_capture(set("", true, 0)).await.unwrap();
    sensors[0].receive(|it| matches!(it, Instruction::PausedFor(1..=3_600_000_000))).await;
    owner.set_capture(set("web-1", false, 0)).await.unwrap();
    sensors[0].receive(|it| *it == Instruction::PausedFor(0)).await;

    let pauses = owner.list_pauses(ListPausesRequest {}).await.unwrap().into_inner().pauses;
    assert_eq!(pauses.iter().map(|pause| &pause.sensor).collect::<Vec<_>>(), ["web-2"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn packets_pass_through_another_coordinator_and_an_incomplete_file_is_an_error() {
    let cluster = Cluster::start().await;
    let second = add_coordinator(&cluster, "second").await.running;
    let (mut sensor, mut owner) =
        (Agent::join_at(&cluster, &second, "sensor", "web-1").await, cluster.owner().await);
    let save = || SavePacketsRequest {
        sensor: "web-1".into(),
        filter: "port 22".into(),
        seconds: 0,
        max_bytes: 1_024,
    };
    let chunk = |id, bytes, end| PacketsChunk { id, data: vec![7; bytes], end };
    sensor.report(vec![], vec![]).await;
    let too_long = owner.save_packets(SavePacketsRequest { seconds: 301, ..save() }).await;
    assert_eq!(too_long.unwrap_err().code(), Code::InvalidArgument);
    let begin = async || {
        let accepted = async || owner.clone().save_packets(save()).await.ok();
        netguard_testkit::waiting::until("the sensor is known and free", accepted).await.into_inner()
    };

    let (mut file, PacketsInstruction { id, request }) = (begin().await, next_request(&mut sensor).await);
    assert_eq!(request, Some(SavePacketsRequest { seconds: 30, ..save() }));
    assert_eq!(owner.clone().save_packets(save()).await.unwrap_err().code(), Code::ResourceExhausted);
    for sent in [chunk(id, 1_000, None), chunk(id, 24, Some(PacketsEnd::default()))] {
        sensor.send(Message::Packets(sent.clone())).await;
        assert_eq!(file.message().await.unwrap(), Some(sent));
    }
    assert_eq!(file.message().await.unwrap(), None);

    let (mut too_large, id) = (begin().await, next_request(&mut sensor).await.id);
    sensor.send(Message::Packets(chunk(id, 1_025, None))).await;
    assert!(too_large.message().await.unwrap_err().message().contains("more than was requested"));
    assert_eq!(next_request(&mut sensor).await, PacketsInstruction { id, request: None });

    let (abandoned, id) = (begin().await, next_request(&mut sensor).await.id);
    drop(abandoned);
    assert_eq!(next_request(&mut sensor).await, PacketsInstruction { id, request: None });

    let mut cut = begin().await;
    drop(sensor);
    assert!(cut.message().await.unwrap_err().message().contains("disconnected"));
}
