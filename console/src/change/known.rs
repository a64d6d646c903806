//! What the cluster has now, for the dialogs whose fields begin with it.

use super::{Act, Change, policy::Policies};
use crate::{parts::Place, problem::Problem, session::Visitor};
use netguard_core::identity::Role;
use netguard_proto::{
    json::{Feed, Feeds},
    v1::ListFeedsRequest,
};

/// The present state of what a change is about. Only the parts that its act needs are read.
#[derive(Debug, Default)]
pub(crate) struct Known {
    pub(super) own_role: Option<Role>,
    /// The role of the person that the change is about.
    pub(super) role: String,
    pub(super) feed: Option<Feed>,
    pub(super) policies: Policies,
}

impl Known {
    /// Reads what a change needs. A policy is changed on top of `policy_version`, where 0 stands for the current one.
    pub(crate) async fn read(
        visitor: &Visitor,
        change: &Change,
        policy_version: u64,
    ) -> Result<Self, Problem> {
        let mut known = Self { own_role: Some(visitor.role), ..Self::default() };
        match (change.act, change.act.action().place) {
            (Act::SetRole, _) => {
                let person = visitor.people(&change.what).await?.people.into_iter().next();
                known.role = person.map(|person| person.role).unwrap_or_default();
            }
            (Act::SetFeed, _) => {
                let listed = visitor.cluster().list_feeds(ListFeedsRequest::default()).await?.into_inner();
                known.feed = Feeds::from(listed).feeds.into_iter().find(|feed| feed.name == change.what);
            }
            (Act::AcceptRanges, _) => {}
            (_, Place::Policy | Place::Access) => {
                known.policies = Policies::read(visitor, change, policy_version).await?
            }
            _ => {}
        }
        Ok(known)
    }

    /// Returns the version of the policy that a change replaces, or 0.
    pub(crate) const fn policy_version(&self) -> u64 {
        self.policies.current.version
    }

    /// Returns the values with which the fields of a person or a feed begin, to notice that somebody else changes them.
    pub(crate) fn state(&self) -> String {
        let feed =
            self.feed.iter().flat_map(|feed| super::feeds::fields(Some(feed))).map(|field| field.initial);
        feed.chain([self.role.clone()]).collect::<Vec<_>>().join("\n")
    }
}
