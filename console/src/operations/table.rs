//! The table of operations.
//!
//! Each row has: how it is made and documented, method, path, name and handler; the call for the cluster, the lowest role for it, and as
//! how many requests it counts; what else holds for it; and what it does. A test compares the roles with those that the cluster enforces.

use super::{
    Operation, Row, alerts, change, change_person, cluster, create_token, decisions, events, people, policy,
    preview, read, read_decisions,
};
use http::Method;
use netguard_core::identity::Role;

macro_rules! operations {
    ($($kind:ident $method:ident $path:literal $name:ident = $handler:path;
       $call:ident $role:ident $cost:literal [$($property:ident)*] $summary:literal)*) => {
        /// Returns all operations.
        pub(super) fn operations() -> Vec<Operation> {
            vec![$(Operation {
                $($property: true,)*
                ..$kind(
                    Row {
                        name: stringify!($name),
                        method: Method::$method,
                        path: $path,
                        call: stringify!($call),
                        role: Role::$role,
                        cost: $cost,
                        summary: $summary,
                    },
                    $handler,
                )
            },)*]
        }
    };
}

operations! {
    read GET "/status" get_status = cluster::status; GetStatus AdminViewer 1 [for_assistant]
        "Returns the state of the cluster, and what needs attention."

    read_decisions GET "/decisions" list_decisions = decisions::list; ListDecisions AdminViewer 1 [for_assistant]
        "Lists the decisions in force, newest first."
    change POST "/decisions" block = decisions::block; Block AdminOperator 1 []
        "Blocks or throttles an address or prefix."
    change DELETE "/decisions" unblock = decisions::unblock; Unblock AdminOperator 1 []
        "Ends all decisions within a prefix."
    read GET "/decisions/{id}" get_decision = decisions::get; Explain AdminViewer 10 [for_assistant]
        "Returns a decision with its effect on each host, also if it has ended."
    change DELETE "/decisions/{id}" end_decision = decisions::end_decision; Unblock AdminOperator 1 []
        "Ends a decision."
    read GET "/explain" explain = decisions::explain; Explain AdminViewer 10 [for_assistant]
        "Explains why something is blocked or not, on what evidence, and where it holds."

    read GET "/allowlist" list_allowlist = decisions::list_allowed; ListAllowlist AdminViewer 1 [for_assistant]
        "Lists what is never blocked."
    read GET "/allowlist/check" check_allowlist = decisions::check_allowed; CheckAllowlist AdminViewer 1 [for_assistant]
        "Returns whether a prefix can be blocked, and why not."
    change POST "/allowlist" allow = decisions::allow; AddAllowlist AdminOperator 1 []
        "Exempts a prefix from blocks, and ends those that there are."
    change DELETE "/allowlist" disallow = decisions::disallow; RemoveAllowlist AdminOperator 1 []
        "Ends such an exemption."

    read GET "/flows" list_flows = cluster::list_flows; ListFlows AdminViewer 10 [for_assistant]
        "Lists who communicated with whom, the largest conversations first."
    read GET "/events" list_events = events::list; ListEvents AdminViewer 1 [streams]
        "Lists events, newest first; or streams those that happen from now on, or after a cursor."
    read GET "/audit" list_audit = cluster::list_audit; ListAudit AdminViewer 1 []
        "Lists who changed what, newest first."

    read GET "/alerts" list_alerts = alerts::list; ListAlerts AdminViewer 1 [for_assistant]
        "Lists alerts, the most severe first."
    read GET "/alerts/{id}" get_alert = alerts::get; ListAlerts AdminViewer 1 [for_assistant]
        "Returns an alert with the channels that got it."
    change POST "/alerts/{id}/acknowledge" acknowledge_alert = alerts::acknowledge; AcknowledgeAlert AdminOperator 1 []
        "Records that you take care of an alert."
    change POST "/alerts/{id}/resolve" resolve_alert = alerts::resolve; ResolveAlert AdminOperator 1 []
        "Ends an alert, and records what it was."
    read GET "/silences" list_silences = alerts::list_silences; ListSilences AdminViewer 1 []
        "Lists the alerts of which nobody is notified."
    change POST "/silences" silence_alerts = alerts::silence; SilenceAlerts AdminOperator 1 []
        "Stops notifications about some alerts for a time."
    change DELETE "/silences/{id}" end_silence = alerts::end_silence; EndSilence AdminOperator 1 []
        "Notifies people again."

    read GET "/hosts" list_hosts = cluster::list_hosts; ListAgents AdminViewer 1 [for_assistant]
        "Lists hosts with their sensors and responders."
    read GET "/rollouts" list_rollouts = cluster::list_rollouts; ListRollouts AdminViewer 1 [for_assistant]
        "Lists large changes, which a few hosts enforce first."
    change POST "/rollouts/{id}/promote" promote_rollout = cluster::promote; PromoteRollout AdminOperator 1 []
        "Lets all hosts enforce a large change."
    change POST "/rollouts/{id}/revert" revert_rollout = cluster::revert; RevertRollout AdminOperator 1 []
        "Takes a large change back."
    change POST "/breaker/reset" reset_breaker = cluster::reset_breaker; ResetBreaker AdminOperator 1 []
        "Lets automatic decisions be enforced again, after the circuit breaker stopped that."

    read GET "/policy" get_policy = policy::get; GetPolicy AdminViewer 1 [for_assistant is_versioned]
        "Returns the policy. Its `ETag` is the version."
    change PUT "/policy" apply_policy = policy::apply; ApplyPolicy AdminOwner 1 []
        "Replaces the policy. With `If-Match`, only if nobody else has changed it."
    read POST "/policy/test" test_policy = policy::test; TestPolicy AdminViewer 10 []
        "Returns which decisions another policy would make, and which it would not."
    read POST "/preview" preview = preview::preview; Preview AdminViewer 10 []
        "Returns what another operation would do, to whom, and how to take it back. Changes nothing."

    read GET "/people" list_people = people::list; ListPeople AdminViewer 1 []
        "Lists who may sign in to the console."
    change_person POST "/people" add_person = people::add; SetPerson AdminOwner 1 []
        "Adds a person, and returns a sign-in link."
    change_person PATCH "/people/{name}" change_person = people::set; SetPerson AdminOwner 1 []
        "Changes the role of a person, or disables the account."
    change DELETE "/people/{name}" remove_person = people::remove; RemovePerson AdminOwner 1 []
        "Removes a person with all sessions and tokens."
    change_person POST "/people/{name}/link" create_link = people::create_link; SetPerson AdminOwner 1 []
        "Returns a new sign-in link for a person."
    change DELETE "/people/{name}/sessions" end_sessions = people::end_sessions; EndSessions AdminViewer 1 []
        "Signs a person out. Only owners sign others out."

    read GET "/tokens" list_tokens = people::list_tokens; ListApiTokens AdminViewer 1 []
        "Lists API tokens, without their secrets."
    create_token POST "/tokens" create_token = people::create_token; CreateApiToken AdminViewer 1 []
        "Creates an API token, and returns its secret once."
    change DELETE "/tokens/{name}" revoke_token = people::revoke_token; RevokeApiToken AdminViewer 1 []
        "Revokes an API token."
    read GET "/session" get_session = cluster::session; GetSession AdminViewer 1 []
        "Returns whose token this is, what it may do, and until when."
    read POST "/session/refresh" refresh_session = cluster::session; GetSession AdminViewer 1 []
        "Keeps a session from ending because nobody uses it."
}
