//! Finds the releases of NetGuard in a cluster, with the rights that a user has.

use super::{
    Release,
    release::{GROUP, RESOURCE},
};
use crate::request::{ApiError, answer};
use k8s_openapi::api::{
    apps::v1::StatefulSet,
    authorization::v1::{ResourceRule, SelfSubjectRulesReview, SelfSubjectRulesReviewSpec},
};
use kube::{
    Api, Client,
    api::{ListParams, PartialObjectMeta, PostParams},
};
use std::collections::BTreeSet;

const COORDINATORS: &str = "app.kubernetes.io/name=netguard,app.kubernetes.io/component=coordinator";
/// The namespace and the name in the documentation.
const USUAL_RELEASE: (&str, &str) = ("netguard-system", "netguard");

/// Returns the releases in `namespace` or in the whole cluster. A user who may not list them gets those that their
/// roles name, or else the usual one, for which a binding can then be proposed.
pub(super) async fn releases(
    client: &Client,
    namespace: Option<&str>,
) -> Result<BTreeSet<Release>, ApiError> {
    match list(client, namespace).await {
        Err(ApiError::Refused(status)) if status.is_forbidden() => {}
        listed => return listed,
    }
    let mut releases = named_in(own_rules(client).await?);
    releases.retain(|release| namespace.is_none_or(|namespace| release.namespace == namespace));
    if releases.is_empty() {
        let (usual, name) = USUAL_RELEASE;
        releases.insert(Release { namespace: namespace.unwrap_or(usual).to_owned(), name: name.to_owned() });
    }
    Ok(releases)
}

async fn list(client: &Client, namespace: Option<&str>) -> Result<BTreeSet<Release>, ApiError> {
    let sets: Api<PartialObjectMeta<StatefulSet>> = match namespace {
        Some(namespace) => Api::namespaced(client.clone(), namespace),
        None => Api::all(client.clone()),
    };
    let listed = answer(sets.list(&ListParams::default().labels(COORDINATORS))).await?;
    let found = listed.items.into_iter().map(|set| set.metadata);
    Ok(found.filter_map(|set| Some(Release { namespace: set.namespace?, name: set.name? })).collect())
}

/// Returns what the user may do. The rules of ClusterRoleBindings are among those of every namespace.
async fn own_rules(client: &Client) -> Result<Vec<ResourceRule>, ApiError> {
    let spec = SelfSubjectRulesReviewSpec { namespace: Some(client.default_namespace().to_owned()) };
    let review = SelfSubjectRulesReview { spec, ..SelfSubjectRulesReview::default() };
    let reviews = Api::<SelfSubjectRulesReview>::all(client.clone());
    let review = answer(reviews.create(&PostParams::default(), &review)).await?;
    Ok(review.status.unwrap_or_default().resource_rules)
}

fn named_in(rules: Vec<ResourceRule>) -> BTreeSet<Release> {
    let has = |list: &Option<Vec<String>>, wanted: &str| list.iter().flatten().any(|item| item == wanted);
    let own = rules.into_iter().filter(|rule| has(&rule.api_groups, GROUP) && has(&rule.resources, RESOURCE));
    let fleets = own.flat_map(|rule| rule.resource_names.unwrap_or_default());
    fleets.filter_map(|fleet| Release::from_fleet(&fleet)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_the_rules_for_netguard_name_a_release() {
        let rule = |group: &str, name: &str| json!({ "apiGroups": [group], "resources": ["fleets"], "resourceNames": [name], "verbs": ["view"] });
        let rules = json!([rule("netguard.io", "security.netguard"), rule("agones.dev", "games.lobby")]);
        let expected = Release { namespace: "security".to_owned(), name: "netguard".to_owned() };
        assert_eq!(named_in(serde_json::from_value(rules).unwrap()), BTreeSet::from([expected]));
    }
}
