//! The policy: what holds, what another one would decide, and its replacement.

use super::{Context, Failure};
use netguard_client::policy::parse;
use netguard_core::policy::Policy;
use netguard_proto::{
    json::{PolicyDocument, PolicyPreview},
    v1::{ApplyPolicyRequest, GetPolicyRequest, TestPolicyRequest, preview_request::Change},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::time::Duration;

/// The longest evaluation of stored evidence.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// The settings of a policy. The cluster checks them, so a newer one may have others than this console knows.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub(super) struct Settings(#[schemars(with = "Policy")] Map<String, Value>);

impl Settings {
    /// Returns the settings as YAML, of which JSON is a part. They need much more memory than the text.
    fn into_yaml(self) -> String {
        format!("{:#}", Value::Object(self.0))
    }
}

pub(super) async fn get(
    context: Context,
    request: GetPolicyRequest,
) -> Result<PolicyDocument<Settings>, Failure> {
    let document = context.cluster().get_policy(request).await?.into_inner();
    let settings = parse("the cluster's policy", &document.yaml).map(serde_json::to_value);
    match settings {
        Ok(Ok(Value::Object(settings))) => Ok(PolicyDocument::new(document, Settings(settings))),
        _ => Err(Failure::internal("the cluster's policy cannot be read")),
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewPolicy {
    /// The whole policy: what is left out gets its default.
    policy: Settings,
    /// Check it, say what would change, and change nothing.
    #[serde(default)]
    dry_run: bool,
}

pub(super) fn apply(context: &Context, NewPolicy { policy, dry_run }: NewPolicy) -> Change {
    let base_version = context.base_version;
    Change::ApplyPolicy(ApplyPolicyRequest { yaml: policy.into_yaml(), base_version, dry_run })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PolicyTest {
    /// The whole policy: what is left out gets its default.
    policy: Settings,
    /// Also evaluate the stored evidence of this period. 0: only what judges have in memory.
    #[serde(default)]
    since_seconds: u64,
}

pub(super) async fn test(
    context: Context,
    PolicyTest { policy, since_seconds }: PolicyTest,
) -> Result<PolicyPreview, Failure> {
    let request =
        TestPolicyRequest { yaml: policy.into_yaml(), since_seconds, ..TestPolicyRequest::default() };
    let mut cluster = context.console.cluster.as_person_within(TEST_TIMEOUT, &context.credential);
    Ok(cluster.test_policy(request).await?.into_inner().into())
}
