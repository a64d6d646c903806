//! The identities of admins: listed when they are issued or connect, and refused when the operator says so.

use crate::{
    cluster::{Cluster, connect, end_of_stream, eventually},
    multiple_coordinators::add_coordinator,
};
use netguard_cluster::{authority::Authorities, setup::client_identity};
use netguard_coordinator::caller::SWEEP_INTERVAL;
use netguard_core::identity::Role;
use netguard_proto::v1::{
    ChangeAdminsRequest, GetStatusRequest, ListAdminsRequest, ListAdminsResponse, RevokeAgentRequest,
    WatchRequest, admin_service_client::AdminServiceClient,
};
use tonic::Code;

async fn admins(cluster: &Cluster) -> ListAdminsResponse {
    cluster.owner().await.list_admins(ListAdminsRequest {}).await.unwrap().into_inner()
}

/// Returns whether each listed certificate of an admin is known.
async fn known(cluster: &Cluster, name: &str) -> Vec<bool> {
    let admin = admins(cluster).await.admins.into_iter().find(|admin| admin.name == name);
    admin.into_iter().flat_map(|admin| admin.certificates).map(|certificate| certificate.known).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn admins_are_listed_from_their_issue_on_and_unknown_ones_are_refused_once_the_operator_says_so() {
    let cluster = Cluster::start().await;
    cluster.issue_admin(Role::AdminViewer, "bob");
    eventually("bob is listed before he connects", || async { known(&cluster, "bob").await == [true] }).await;
    eventually("the owner is listed", || async { known(&cluster, "owner").await == [true] }).await;

    // Somebody with the key of the authority makes an identity without the cluster.
    let authorities = Authorities::load(&cluster.data_dir()).unwrap();
    let mallory = client_identity(&authorities, "prod", Role::AdminOwner, "mallory").unwrap();
    let mut client = cluster.admin(&mallory).await;
    client.get_status(GetStatusRequest {}).await.unwrap();
    eventually("mallory is listed", || async { known(&cluster, "mallory").await == [false] }).await;
    let mut stream = client.watch(WatchRequest::default()).await.unwrap().into_inner();

    let refuse = ChangeAdminsRequest { refuse_unknown: Some(true), ..ChangeAdminsRequest::default() };
    let own = client.change_admins(refuse.clone()).await.unwrap_err();
    assert_eq!(own.code(), Code::FailedPrecondition, "nobody locks himself out");
    cluster.owner().await.change_admins(refuse).await.unwrap();
    assert_eq!(client.get_status(GetStatusRequest {}).await.unwrap_err().code(), Code::Unauthenticated);
    end_of_stream(&mut stream).await;
    assert!(SWEEP_INTERVAL.as_secs() < 5, "streams are checked more often than the documentation promises");
    // The same name is of no use either: the certificate counts.
    let forged = client_identity(&authorities, "prod", Role::AdminOwner, "owner").unwrap();
    let refused = cluster.admin(&forged).await.get_status(GetStatusRequest {}).await.unwrap_err();
    assert_eq!(refused.code(), Code::Unauthenticated);

    let accept = ChangeAdminsRequest {
        name: "mallory".into(),
        role: "admin:owner".into(),
        ..ChangeAdminsRequest::default()
    };
    cluster.owner().await.change_admins(accept).await.unwrap();
    client.get_status(GetStatusRequest {}).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revoked_admin_loses_calls_and_streams_at_every_coordinator() {
    let cluster = Cluster::start().await;
    let second = add_coordinator(&cluster, "second").await;
    let bob = cluster.issue_admin(Role::AdminOperator, "bob");
    let mut places = Vec::new();
    for address in [cluster.address(), second.running.agents.to_string()] {
        let mut client = AdminServiceClient::new(connect(&bob, &address).await);
        let stream = client.watch(WatchRequest::default()).await.unwrap().into_inner();
        places.push((client, stream));
    }

    let revoke =
        RevokeAgentRequest { role: "admin:operator".into(), id: "bob".into(), reason: "test".into() };
    let misspelt = RevokeAgentRequest { id: "bobb".into(), ..revoke.clone() };
    let outcome = cluster.owner().await.revoke_agent(misspelt).await.unwrap().into_inner().outcome;
    assert!(outcome.contains("NO SUCH ADMIN"), "{outcome}");
    eventually("the cluster lists bob", || async {
        !cluster.running.consensus.ledger().admins().certificates(Role::AdminOperator, "bob").is_empty()
    })
    .await;
    let outcome = cluster.owner().await.revoke_agent(revoke).await.unwrap().into_inner().outcome;
    assert!(outcome.contains("its streams end"), "{outcome}");
    for (client, stream) in &mut places {
        assert_eq!(end_of_stream(stream).await, Some(Code::Unauthenticated));
        let refused = client.get_status(GetStatusRequest {}).await.unwrap_err();
        assert_eq!(refused.code(), Code::Unauthenticated);
    }
    // A new certificate does not help either.
    let again = cluster.issue_admin(Role::AdminOperator, "bob");
    let refused = cluster.admin(&again).await.get_status(GetStatusRequest {}).await.unwrap_err();
    assert_eq!(refused.code(), Code::Unauthenticated);
}
