//! The table of operations.
//!
//! Each row has: how it is made and documented, method, path, name and handler; the call for the cluster, whose `rpc` declares the role
//! and the cost; what else holds for it; and what it does.
//! A row with `forward` needs no handler: its request is the message of the call, which has the option `rest_request`.

use super::{
    Operation, Row, access, alerts, bulk, capture, change, change_person, cluster, create_honeytoken,
    create_join_token, create_token, decisions, decoys, download, events, forward, hosts, import, intel,
    join_tokens, models, people, policy, preview, read, report, suspects,
};
use http::Method;
use netguard_core::identity::Role;
use netguard_proto::{
    methods::{Access, named},
    v1::preview_request::Change,
};

/// Returns the lowest role that a person needs for a call through a console.
fn lowest_role(access: Access) -> Role {
    let mut below_owner = [Role::AdminViewer, Role::AdminOperator].into_iter();
    below_owner.find(|role| access.includes_person(*role)).unwrap_or(Role::AdminOwner)
}

macro_rules! operations {
    ($($kind:ident $method:ident $path:literal $name:ident = $handler:path;
       $call:ident [$($property:ident)*] $summary:literal)*) => {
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
                        role: lowest_role(named::$call.access),
                        cost: named::$call.cost,
                        summary: $summary,
                    },
                    $handler,
                )
            },)*]
        }
    };
}

operations! {
    read GET "/status" get_status = cluster::status; GetStatus [for_assistant]
        "Returns the state of the cluster, and what needs attention."
    read GET "/report" get_report = report::get; GetReport [for_assistant]
        "Counts the attackers and decisions of a period, including simulated and ended ones, and ranks them."

    read GET "/decisions" list_decisions = decisions::list; ListDecisions [for_assistant]
        "Lists the decisions in force, or those that were made in a period, newest first."
    change POST "/decisions" block = decisions::block; Block []
        "Blocks or throttles an address or prefix."
    change DELETE "/decisions" unblock = decisions::unblock; Unblock []
        "Ends all decisions within a prefix."
    import POST "/decisions/import" block_many = bulk::block; Import []
        "Blocks or throttles a list of addresses and prefixes."
    change POST "/decisions/end" end_decisions = bulk::end; Unblock []
        "Ends several decisions, and skips those that have ended."
    forward POST "/decisions/prolong" prolong = Change::Prolong; Prolong []
        "Lets decisions last longer, and changes nothing else about them."
    forward POST "/undo" undo = Change::Undo; Undo []
        "Restores the state before a block, an unblock or a change of the allowlist."
    read GET "/decisions/{id}" get_decision = decisions::get; Explain [for_assistant]
        "Returns a decision with its effect on each host, also if it has ended."
    change DELETE "/decisions/{id}" end_decision = decisions::end_decision; Unblock []
        "Ends a decision."
    read GET "/explain" explain = decisions::explain; Explain [for_assistant]
        "Explains why something is blocked or not, on what evidence, and where it holds."

    read GET "/allowlist" list_allowlist = decisions::list_allowed; ListAllowlist [for_assistant]
        "Lists what is never blocked."
    read GET "/allowlist/check" check_allowlist = decisions::check_allowed; CheckAllowlist [for_assistant]
        "Returns whether a prefix can be blocked, and why not."
    change POST "/allowlist" allow = decisions::allow; AddAllowlist []
        "Exempts a prefix from blocks, and ends those that there are."
    forward DELETE "/allowlist" disallow = Change::RemoveAllowlist; RemoveAllowlist []
        "Ends such an exemption."

    read GET "/flows" list_flows = cluster::list_flows; ListFlows [for_assistant]
        "Lists who communicated with whom, the largest conversations first."
    read GET "/events" list_events = events::list; ListEvents [streams]
        "Lists events, newest first; or streams those that happen from now on, or after a cursor."
    read GET "/audit" list_audit = cluster::list_audit; ListAudit []
        "Lists who changed what, newest first."

    read GET "/alerts" list_alerts = alerts::list; ListAlerts [for_assistant]
        "Lists alerts, the most severe first."
    read GET "/alerts/{id}" get_alert = alerts::get; ListAlerts [for_assistant]
        "Returns an alert with the channels that got it."
    forward POST "/alerts/{id}/acknowledge" acknowledge_alert = Change::AcknowledgeAlert; AcknowledgeAlert []
        "Records that you take care of an alert."
    change POST "/alerts/{id}/resolve" resolve_alert = alerts::resolve; ResolveAlert []
        "Ends an alert, and records what it was."
    read GET "/channels" list_channels = alerts::list_channels; ListChannels []
        "Lists the channels through which users are notified, and the alerts that each gets."
    change PUT "/channels/{name}" set_channel = alerts::set_channel; SetChannel []
        "Adds a channel for alerts, or replaces one that was added."
    forward DELETE "/channels/{name}" remove_channel = Change::RemoveChannel; RemoveChannel []
        "Removes a channel that was added."
    read GET "/silences" list_silences = alerts::list_silences; ListSilences []
        "Lists the alerts of which nobody is notified."
    forward POST "/silences" silence_alerts = Change::SilenceAlerts; SilenceAlerts []
        "Stops notifications about some alerts for a time."
    forward DELETE "/silences/{id}" end_silence = Change::EndSilence; EndSilence []
        "Notifies users again."

    read GET "/feeds" list_feeds = intel::list_feeds; ListFeeds []
        "Lists the feeds with their states."
    change POST "/feeds" add_feed = intel::add_feed; SetFeed []
        "Adds a feed of the catalogue, a URL or a list, or replaces the list of a feed."
    read GET "/feeds/{name}" get_feed = intel::get_feed; ListFeeds []
        "Returns a feed with its settings and refused entries."
    change PATCH "/feeds/{name}" change_feed = intel::change_feed; SetFeed []
        "Changes the settings that are given."
    change DELETE "/feeds/{name}" remove_feed = intel::remove_feed; ChangeFeed []
        "Removes a feed with its entries and blocks."
    change POST "/feeds/{name}/refresh" refresh_feed = intel::refresh_feed; ChangeFeed []
        "Fetches a feed now."
    change POST "/feeds/{name}/enable" enable_feed = intel::enable_feed; ChangeFeed []
        "Uses a disabled feed again."
    change POST "/feeds/{name}/disable" disable_feed = intel::disable_feed; ChangeFeed []
        "Stops fetching, matching and blocking by a feed."
    change POST "/feeds/{name}/accept" accept_feed = intel::accept_feed; ChangeFeed []
        "Uses the entries that are held, or resumes blocks that were reverted."
    read GET "/indicators" list_indicators = intel::list_indicators; ListIndicators []
        "Lists or searches the entries of enabled feeds."
    change POST "/indicators/refresh" refresh_feeds = intel::refresh_feeds; ChangeFeed []
        "Fetches all feeds now."
    read GET "/campaigns" list_campaigns = intel::list_campaigns; ListCampaigns []
        "Lists groups of proven sources that act alike, the largest first."
    read GET "/campaigns/{id}" get_campaign = intel::get_campaign; ListCampaigns []
        "Returns a campaign with its traits and sources."

    read GET "/access" get_access = access::get; GetAccess []
        "Shows the access rules, websites and lists of the policy, as the fleet applies them."
    forward POST "/access/accept" accept_ranges = Change::AcceptRanges; AcceptRanges []
        "Accepts that a new database changes much of a country or an autonomous system."

    read GET "/suspects" list_suspects = suspects::list; ListSuspects []
        "Lists your own hosts that show indicators of compromise, the most suspect first."
    change POST "/suspects/expect" expect_peer = suspects::expect; ExpectPeer []
        "Marks a peer as expected, so that its indicators do not count."
    change POST "/suspects/unexpect" unexpect_peer = suspects::unexpect; ExpectPeer []
        "Lets the indicators of an expected peer count again."

    read GET "/decoys" list_decoys = decoys::list; ListDecoys []
        "Lists the decoys with their listeners, problems and models."
    change POST "/decoys/{name}/ports" set_decoy_port = decoys::set_port; SetDecoyPort []
        "Opens or closes a spare port of a decoy."
    read GET "/decoys/sessions" list_decoy_sessions = decoys::sessions; ListDecoySessions []
        "Lists sessions at decoys with what attackers typed, newest first."
    read GET "/decoys/top" rank_decoy_sessions = decoys::top; ListDecoySessions []
        "Ranks what attackers tried at decoys, and measures engagement and believability."
    read GET "/honeytokens" list_honeytokens = decoys::honeytokens; ListHoneytokens []
        "Lists honeytokens with place and last use, without their secrets."
    create_honeytoken POST "/honeytokens" create_honeytoken = Change::CreateHoneytoken; CreateHoneytoken []
        "Creates a honeytoken, and returns its secret once."
    forward DELETE "/honeytokens/{id}" revoke_honeytoken = Change::RevokeHoneytoken; RevokeHoneytoken []
        "Revokes a honeytoken."

    read GET "/models" list_models = models::list; ListModels []
        "Shows the state of learned models, their budget, versions and drift."
    forward POST "/models/train" train_model = Change::TrainModel; TrainModel []
        "Trains a new version in the background."
    forward POST "/models/{version}/activate" activate_model = Change::ActivateModel; ActivateModel []
        "Lets a version raise alerts, also an earlier one."
    change POST "/models/off" switch_models_off = models::switch::<false>; SwitchModels []
        "Stops sampling, training and scoring."
    change POST "/models/on" switch_models_on = models::switch::<true>; SwitchModels []
        "Starts sampling, training and scoring again."
    read GET "/quality" get_quality = models::quality; GetQuality []
        "Shows how good detection was on each day, with the number of cases."

    read GET "/hosts" list_hosts = cluster::list_hosts; ListAgents [for_assistant]
        "Lists hosts with their sensors and responders."
    read GET "/services" list_services = cluster::list_services; ListAgents []
        "Lists the open ports of hosts and their containers, and whether each is protected. Filters and pages select hosts."
    read GET "/hosts/{name}" get_host = cluster::get_host; ListAgents []
        "Returns a host with its sensor and responder."
    forward DELETE "/hosts/{name}" remove_host = Change::RemoveHost; RemoveHost []
        "Removes a host with all its programs."
    forward POST "/hosts/{name}/rename" rename_host = Change::RenameHost; RenameHost []
        "Gives a host another name."
    change PATCH "/hosts/{name}/labels" label_host = hosts::label; LabelHost []
        "Sets or removes labels of a host."
    create_join_token POST "/hosts/{name}/replace" replace_host = hosts::replace; ReplaceHost []
        "Returns, once, the token with which a reinstalled machine takes the place of a host."
    read GET "/join-tokens" list_join_tokens = join_tokens::list; ListTokens []
        "Lists the tokens with which hosts join, without their secrets."
    create_join_token POST "/join-tokens" create_join_token = join_tokens::create; CreateToken []
        "Creates a join token, and returns it once, with the command for the new host."
    forward DELETE "/join-tokens/{id}" revoke_join_token = Change::RevokeToken; RevokeToken []
        "Revokes a join token."
    read GET "/capture" list_pauses = capture::list; ListPauses []
        "Lists the sensors whose capture is paused."
    change POST "/hosts/{name}/capture" set_capture = capture::set; SetCapture []
        "Pauses the capture of a host's sensor, or ends the pause."
    download POST "/hosts/{name}/packets" save_packets = capture::save; SavePackets []
        "Returns packets as pcapng, from a sensor whose own settings allow it."
    read GET "/rollouts" list_rollouts = cluster::list_rollouts; ListRollouts [for_assistant]
        "Lists large changes, which a few hosts enforce first."
    forward POST "/rollouts/{id}/promote" promote_rollout = Change::PromoteRollout; PromoteRollout []
        "Lets all hosts enforce a large change."
    forward POST "/rollouts/{id}/revert" revert_rollout = Change::RevertRollout; RevertRollout []
        "Takes a large change back."
    forward POST "/forget" forget = Change::Forget; Forget []
        "Erases the reputation and the kept log lines of an address on all hosts."

    read GET "/policy" get_policy = policy::get; GetPolicy [for_assistant is_versioned]
        "Returns the policy. Its `ETag` is the version."
    change PUT "/policy" apply_policy = policy::apply; ApplyPolicy []
        "Replaces the policy. With `If-Match`, only if nobody else has changed it."
    read POST "/policy/test" test_policy = policy::test; TestPolicy []
        "Returns which decisions another policy would make, and which it would not."
    read POST "/preview" preview = preview::preview; Preview []
        "Returns what another operation would do, to whom, and how to take it back. Changes nothing."

    read GET "/people" list_people = people::list; ListPeople []
        "Lists who may sign in to the console."
    change_person POST "/people" add_person = people::add; SetPerson []
        "Adds a user, and returns a sign-in link."
    change_person PATCH "/people/{name}" change_person = people::set; SetPerson []
        "Changes the role of a user, or disables the account."
    forward DELETE "/people/{name}" remove_person = Change::RemovePerson; RemovePerson []
        "Removes a user with all sessions and tokens."
    change_person POST "/people/{name}/link" create_link = people::create_link; SetPerson []
        "Returns a new sign-in link for a user."
    change_person DELETE "/people/{name}/second-factor" remove_second_factor = people::remove_second_factor; SetPerson []
        "Removes the second factor of another person, who has lost it."
    forward DELETE "/people/{name}/sessions" end_sessions = Change::EndSessions; EndSessions []
        "Signs a user out. Only owners sign others out."

    read GET "/tokens" list_tokens = people::list_tokens; ListApiTokens []
        "Lists API tokens, without their secrets."
    create_token POST "/tokens" create_token = people::create_token; CreateApiToken []
        "Creates an API token, and returns its secret once."
    forward DELETE "/tokens/{name}" revoke_token = Change::RevokeApiToken; RevokeApiToken []
        "Revokes an API token."
    read GET "/session" get_session = cluster::session; GetSession []
        "Returns whose token this is, what it may do, and until when."
    read POST "/session/refresh" refresh_session = cluster::session; GetSession []
        "Keeps a session from ending because nobody uses it."
}
