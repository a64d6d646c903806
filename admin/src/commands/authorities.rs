//! `ca`: the certificate authorities of the cluster.

use crate::{
    Failure,
    args::AuthorityCommand,
    cluster::{Cluster, Retry},
    escape,
    moment::ago,
    output::{Output, View},
};
use netguard_proto::{
    json::{Authorities, AuthorityRotation, WriteResult},
    v1::{GetAuthoritiesRequest, RotateAuthoritiesRequest},
};

impl View for Authorities {
    fn text(&self, now: u64) -> String {
        let Some(rotation) = &self.rotation else {
            return "no rotation is running: all certificates have the same authorities".to_owned();
        };
        let begun = format!(
            "rotation {}, begun {} by {}",
            rotation.number,
            ago(rotation.begun_at_us, now),
            rotation.begun_by
        );
        let text = format!("{begun}\n{}", progress(rotation));
        text.lines().map(|line| escape::one_line(line).into_owned()).collect::<Vec<_>>().join("\n")
    }
}

/// Describes the step, and names the members and agents that have not completed it.
fn progress(rotation: &AuthorityRotation) -> String {
    let mut lines = vec![match rotation.step.as_str() {
        "distribute" => "step 1 of 3: coordinators get the new keys".to_owned(),
        "present" => "step 3 of 3: coordinators present new certificates".to_owned(),
        _ => format!(
            "step 2 of 3: {} agents and admins have renewed, {} have not",
            rotation.renewed, rotation.unrenewed
        ),
    }];
    if !rotation.waiting_coordinators.is_empty() {
        let ids: Vec<_> = rotation.waiting_coordinators.iter().map(u64::to_string).collect();
        lines.push(format!("waits for the coordinators {}", ids.join(", ")));
    }
    if !rotation.named.is_empty() {
        lines.push(format!("waits for {}", rotation.named.join(", ")));
    }
    if let more @ 1.. = (rotation.unrenewed as usize).saturating_sub(rotation.named.len()) {
        lines.push(format!("and for {more} more: `netguard hosts --state unrenewed` lists the hosts"));
    }
    if !rotation.bouncers.is_empty() {
        lines.push(format!(
            "bouncers need the certificates of `ca show` before `ca rotate --finish`: {}",
            rotation.bouncers.join(", ")
        ));
    }
    lines.join("\n")
}

pub(super) async fn execute(
    command: AuthorityCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        AuthorityCommand::Rotate { finish, force } => {
            let request = RotateAuthoritiesRequest { finish, force };
            if !finish && !force {
                let state = fetch(cluster, output).await?;
                if state.rotation.is_some() {
                    // It continues by itself.
                    return output.show(&state);
                }
            }
            let written = cluster
                .call(Retry::Safe, async |mut client| client.rotate_authorities(request).await)
                .await?;
            output.show(&WriteResult::from(written))
        }
        AuthorityCommand::Status => {
            let state = fetch(cluster, output).await?;
            output.show(&state)
        }
        AuthorityCommand::Show => {
            let text = fetch(cluster, output).await?.ca;
            output.write(&text)
        }
    }
}

/// Returns the state of the authorities. If their replacement waits for the certificate of the caller, that is renewed first.
async fn fetch(cluster: &mut Cluster, output: &mut Output<'_>) -> Result<Authorities, Failure> {
    let state = fetch_once(cluster).await?;
    if !cluster.own_name().is_some_and(|own| waits_for(&state, &own)) {
        return Ok(state);
    }
    if let Err(why) = cluster.renew_identity().await {
        output.remark(&format!("Your certificate could not be renewed yet: {why:#}"));
        return Ok(state);
    }
    fetch_once(cluster).await
}

async fn fetch_once(cluster: &mut Cluster) -> Result<Authorities, Failure> {
    let call =
        async |mut client: crate::cluster::Client| client.get_authorities(GetAuthoritiesRequest {}).await;
    Ok(cluster.call(Retry::Safe, call).await?.into())
}

/// Returns whether the old authorities stay until an agent or admin, named as `role/name`, has renewed its certificate.
fn waits_for(state: &Authorities, name: &str) -> bool {
    state.rotation.as_ref().is_some_and(|rotation| {
        rotation.step == "renew" && rotation.named.iter().any(|waiting| waiting == name)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_certificate_of_the_caller_is_renewed_only_while_the_new_authorities_sign() {
        let state = |step: &str| Authorities {
            rotation: Some(AuthorityRotation {
                step: step.to_owned(),
                named: vec!["admin:owner/alice".to_owned()],
                ..AuthorityRotation::default()
            }),
            ..Authorities::default()
        };
        assert!(waits_for(&state("renew"), "admin:owner/alice"));
        assert!(!waits_for(&state("distribute"), "admin:owner/alice"), "the old authority would sign again");
        assert!(!waits_for(&state("renew"), "admin:owner/bob"));
        assert!(!waits_for(&Authorities::default(), "admin:owner/alice"));
    }
}
