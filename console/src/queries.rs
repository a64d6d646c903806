//! What pages read from the cluster, each with the rights of the person who looks at them.

use crate::{problem::Problem, session::Visitor};
use netguard_core::net::Prefix;
use netguard_proto::{
    change::with_id,
    json::{
        AlertDetails, Alerts, AllowlistEntry, AuditEntry, Blocklist, Explanation, Flows, Indicators, People,
        Report, Rollout, Silence, Status,
    },
    v1::{
        Agent, ExplainRequest, GetPolicyRequest, GetReportRequest, GetStatusRequest, HostPage, HostQuery,
        ListAgentsRequest, ListAlertsRequest, ListAllowlistRequest, ListAuditRequest, ListDecisionsRequest,
        ListFlowsRequest, ListIndicatorsRequest, ListPeopleRequest, ListRolloutsRequest, ListSilencesRequest,
        PolicyDocument, PreviewRequest, PreviewResponse, preview_request::Change as Request,
    },
};

/// The most hosts whose addresses get names on a page.
pub(crate) const MAX_NAMED_HOSTS: u32 = 1_000;

/// Returns the query for up to `limit` hosts that are not revoked. With 0, they are only counted.
pub(crate) fn first_hosts(limit: u32) -> HostQuery {
    HostQuery { limit: Some(limit), without_revoked: true, ..HostQuery::default() }
}

/// Returns the request for the newest attackers with a decision in force. Its total is the one that all pages show.
pub(crate) fn newest_attackers(limit: u32) -> ListDecisionsRequest {
    ListDecisionsRequest {
        newest: true,
        group_lists: true,
        by_source: true,
        with_total: true,
        limit,
        ..ListDecisionsRequest::default()
    }
}

impl Visitor {
    pub(crate) async fn status(&self) -> Result<Status, Problem> {
        Ok(self.cluster().get_status(GetStatusRequest {}).await?.into_inner().into())
    }

    pub(crate) async fn report(&self, request: GetReportRequest) -> Result<Report, Problem> {
        Ok(self.cluster().get_report(request).await?.into_inner().into())
    }

    pub(crate) async fn indicators(&self, request: ListIndicatorsRequest) -> Result<Indicators, Problem> {
        Ok(self.cluster().list_indicators(request).await?.into_inner().into())
    }

    /// Returns a page of decisions, and where the next one begins. That is empty on the last page.
    pub(crate) async fn decisions(
        &self,
        request: ListDecisionsRequest,
    ) -> Result<(Blocklist, String), Problem> {
        let page = self.cluster().list_decisions(request).await?.into_inner();
        let next = page.next_page.clone();
        Ok((page.into(), next))
    }

    /// Returns a page of what is never blocked, and where the next one begins. That is empty on the last page.
    pub(crate) async fn allowlist(
        &self,
        request: ListAllowlistRequest,
    ) -> Result<(Vec<AllowlistEntry>, String), Problem> {
        let page = self.cluster().list_allowlist(request).await?.into_inner();
        Ok((page.entries.into_iter().map(AllowlistEntry::from).collect(), page.next_page))
    }

    pub(crate) async fn alerts(&self, request: ListAlertsRequest) -> Result<Alerts, Problem> {
        Ok(self.cluster().list_alerts(request).await?.into_inner().into())
    }

    /// Returns an alert with the channels that got it.
    pub(crate) async fn alert(&self, id: u64) -> Result<AlertDetails, Problem> {
        let request = ListAlertsRequest { id, with_ended: true, ..ListAlertsRequest::default() };
        Ok(self.cluster().list_alerts(request).await?.into_inner().into())
    }

    pub(crate) async fn silences(&self) -> Result<Vec<Silence>, Problem> {
        let silences = self.cluster().list_silences(ListSilencesRequest {}).await?.into_inner();
        Ok(silences.silences.into_iter().map(Silence::from).collect())
    }

    /// Returns the agents of a page of hosts, in its order, and the sums of all hosts.
    pub(crate) async fn hosts(&self, query: HostQuery) -> Result<(Vec<Agent>, HostPage), Problem> {
        let request = ListAgentsRequest { role: String::new(), hosts: Some(query) };
        let found = self.cluster().list_agents(request).await?.into_inner();
        Ok((found.agents, found.page.unwrap_or_default()))
    }

    /// Returns the agents of the first hosts that connect from these prefixes or from the ends of these flows. They only give
    /// names to addresses, so a failure returns none.
    pub(crate) async fn agents_at(&self, prefix: Option<Prefix>, flows: Option<&Flows>) -> Vec<Agent> {
        let ends = flows.iter().flat_map(|it| &it.conversations).flat_map(|it| [&it.source, &it.destination]);
        let prefixes = ends.filter_map(|end| end.parse().ok()).chain(prefix);
        let within: Vec<_> = prefixes.map(|prefix| prefix.to_string()).collect();
        if within.is_empty() {
            return Vec::new();
        }
        self.hosts(HostQuery { within, ..first_hosts(MAX_NAMED_HOSTS) }).await.unwrap_or_default().0
    }

    pub(crate) async fn rollouts(&self) -> Result<Vec<Rollout>, Problem> {
        let rollouts = self.cluster().list_rollouts(ListRolloutsRequest {}).await?.into_inner();
        Ok(rollouts.rollouts.into_iter().map(Rollout::from).collect())
    }

    pub(crate) async fn explain(&self, what: &str) -> Result<Explanation, Problem> {
        let request = ExplainRequest { what: what.to_owned(), brief: true };
        Ok(Explanation::new(what.to_owned(), self.cluster().explain(request).await?.into_inner()))
    }

    pub(crate) async fn flows(&self, request: ListFlowsRequest) -> Result<Flows, Problem> {
        Ok(self.cluster().list_flows(request).await?.into_inner().into())
    }

    /// Returns a version of the policy. 0: the current one.
    pub(crate) async fn policy(&self, version: u64) -> Result<PolicyDocument, Problem> {
        Ok(self.cluster().get_policy(GetPolicyRequest { version }).await?.into_inner())
    }

    /// Returns what a change would do. `id` is that of the request with which it will be made.
    pub(crate) async fn preview(&self, change: Request, id: &[u8]) -> Result<PreviewResponse, Problem> {
        let request = PreviewRequest { change: Some(change), after: Vec::new() };
        Ok(self.cluster().preview(with_id(request, id)).await?.into_inner())
    }

    /// Returns one person, or everybody for an empty name.
    pub(crate) async fn people(&self, name: &str) -> Result<People, Problem> {
        let request = ListPeopleRequest { name: name.to_owned() };
        Ok(self.cluster().list_people(request).await?.into_inner().into())
    }

    /// Returns a page of the audit trail, and the number of entries that match from there on, if the cluster has searched.
    pub(crate) async fn audit(&self, request: ListAuditRequest) -> Result<(Vec<AuditEntry>, u64), Problem> {
        let page = self.cluster().list_audit(request).await?.into_inner();
        Ok((page.entries.into_iter().map(AuditEntry::from).collect(), page.matches.unwrap_or_default()))
    }
}
