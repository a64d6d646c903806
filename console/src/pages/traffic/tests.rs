use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE};
use netguard_proto::v1;

fn conversation(client: u8, port: u32, bytes: u64) -> v1::SensorConversation {
    let conversation = v1::Conversation {
        source: vec![198, 51, 100, client],
        destination: vec![10, 0, 0, 1],
        destination_port: port,
        protocol: 6,
        service: format!("-{HOSTILE}"),
        flows: client.into(),
        bytes_to_client: bytes,
        ..v1::Conversation::default()
    };
    v1::SensorConversation { sensor: "web-1".into(), conversation: Some(conversation) }
}

async fn cluster() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    fake.answer("ListFlows", |request: v1::ListFlowsRequest| {
        let all = [(1, 443, 5_200_000), (2, 22, 900), (3, 2222, 100)];
        let found = all.into_iter().filter(|(_, port, _)| [0, *port].contains(&request.port));
        let conversations = found.map(|(client, port, bytes)| conversation(client, port, bytes)).collect();
        Ok(v1::ListFlowsResponse { conversations, since: AT, ..v1::ListFlowsResponse::default() })
    });
    let browser = Browser::open(&fake).await;
    (fake, browser)
}

#[tokio::test]
async fn conversations_are_ranked_sorted_exported_and_lead_to_a_block() {
    let (_fake, browser) = cluster().await;
    let page = browser.get("/ui/traffic").await;
    for expected in
        ["3 conversations since", "HTTPS 5.2 MB", "SSH 1.0 kB", "Flows reach back to Nov 14 22:13"]
    {
        assert!(page.text().contains(expected), "{expected}: {}", page.text());
    }
    assert!(page.hidden_field("row").starts_with("198.51.100.1 ") && !page.body.contains("<script>alert"));
    assert!(browser.get("/ui/traffic?sort=-flows").await.hidden_field("row").starts_with("198.51.100.3 "));
    let file = browser.get("/ui/traffic?service=SSH&format=csv").await.body;
    assert!(file.lines().count() == 3 && file.contains(",\"'-<script>"), "{file}");
    let block = browser.get("/ui/traffic?row=192.0.2.1+a&row=192.0.2.1+b&row=192.0.2.2+a&act=block").await;
    assert_eq!(block.header("location"), "/ui/preview?act=block&what=192.0.2.1&what=192.0.2.2");
}

#[tokio::test]
async fn filters_reach_the_cluster_and_wrong_ones_are_explained() {
    let (fake, browser) = cluster().await;
    let last = || fake.requests::<v1::ListFlowsRequest>("ListFlows").pop().unwrap();
    browser.get("/ui/traffic?address=10.0.0.1&host=web-1&service=tcp/443&range=1h").await;
    let request = last();
    assert_eq!(request.either, Some(v1::Prefix { address: vec![10, 0, 0, 1], length: 32 }));
    assert_eq!((request.sensor.as_str(), request.port, request.since_seconds), ("web-1", 443, 3_600));
    browser.get("/ui/traffic?address=10.0.0.0/24&direction=to").await;
    assert_eq!((last().destination.as_str(), last().either), ("10.0.0.0/24", None));
    for wrong in ["address=%3Cscript%3Ealert", "service=gopher", "direction=to"] {
        let page = browser.get(&format!("/ui/traffic?{wrong}")).await;
        assert!(
            page.status == 422
                && page.body.contains("name=\"address\"")
                && !page.body.contains("<script>alert"),
            "{wrong}"
        );
    }
    assert!(browser.get("/ui/traffic?service=25").await.text().contains("No conversation since"));
    fake.answer("ListFlows", |_: v1::ListFlowsRequest| Ok(v1::ListFlowsResponse::default()));
    assert!(browser.get("/ui/traffic").await.text().contains("if flow_summaries is on"));
}

#[tokio::test]
async fn a_conversation_between_two_of_our_hosts_counts_once() {
    let (fake, browser) = cluster().await;
    fake.answer_agents(|_| {
        let agents =
            [("web-1", "10.0.0.1:4000"), ("app-1", "198.51.100.1:4000")].map(|(id, address)| v1::Agent {
                id: id.into(),
                role: "sensor".into(),
                address: address.into(),
                ..v1::Agent::default()
            });
        Ok(v1::ListAgentsResponse { agents: agents.into(), revision: 5, page: None })
    });
    fake.answer("ListFlows", |_: v1::ListFlowsRequest| {
        let at_server = conversation(1, 443, 5_200_000);
        let conversations =
            vec![v1::SensorConversation { sensor: "app-1".into(), ..at_server.clone() }, at_server];
        Ok(v1::ListFlowsResponse { conversations, since: AT, ..v1::ListFlowsResponse::default() })
    });
    let text = browser.get("/ui/traffic").await.text();
    assert!(text.contains("1 conversation since") && text.contains("HTTPS 5.2 MB"), "{text}");
}
