//! The request by which a change is made. Its preview gets the same one.

use super::{Act, Change, action::Input};
use crate::{parts::Moment, problem::Problem};
use netguard_proto::v1::{SetPersonRequest, Verb, preview_request::Change as Request};

impl Change {
    /// Returns the request for the cluster. Durations count from `now`.
    ///
    /// Errors: a duration or a number is none.
    pub(crate) fn request(&self, now: Moment) -> Result<Request, Problem> {
        let (what, reason) = (self.what.trim().to_owned(), self.reason.clone());
        let seconds = self.seconds().map_err(Problem::Refused)?;
        (self.act.action().request)(Input { change: self, what, reason, seconds, now })
    }

    /// Returns the change that a request makes, for the undo that the cluster offers. `None`: pages do not have it.
    pub(crate) fn from_request(request: Request, now: Moment) -> Option<Self> {
        Some(match request {
            Request::Block(block) => {
                let act = if block.verb() == Verb::Throttle { Act::Throttle } else { Act::Block };
                let ttl = format!("{}s", block.ttl_seconds);
                Self { ttl, reason: block.reason, choice: block.ports, ..Self::new(act, block.prefix) }
            }
            Request::Unblock(request) => Self::new(Act::Unblock, request.what),
            Request::AddAllowlist(entry) => {
                let left = entry.expires_at.saturating_sub(now.0) / 1_000_000;
                let ttl = if entry.expires_at == 0 { String::new() } else { format!("{left}s") };
                Self { ttl, reason: entry.reason, ..Self::new(Act::Allow, entry.prefix) }
            }
            Request::RemoveAllowlist(request) => Self::new(Act::Disallow, request.prefix),
            Request::RemovePerson(request) => Self::new(Act::RemovePerson, request.name),
            Request::SetPerson(SetPersonRequest { name, role, disabled, .. }) => match disabled {
                Some(true) => Self::new(Act::DisablePerson, name),
                Some(false) => Self::new(Act::EnablePerson, name),
                None => Self { choice: role, ..Self::new(Act::SetRole, name) },
            },
            _ => return None,
        })
    }

    /// Returns the number of an alert, a silence or a rollout.
    pub(super) fn number(&self) -> Result<u64, Problem> {
        self.what.trim().parse().map_err(|_| Problem::Refused(format!("`{}` is not a number", self.what)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Moment = Moment(1_700_000_000_000_000);

    #[test]
    fn a_change_that_the_cluster_offers_as_undo_makes_the_same_request() {
        let changes = [
            Change { ttl: "90s".into(), reason: "mail".into(), ..Change::new(Act::Throttle, "192.0.2.7") },
            Change::new(Act::Unblock, "192.0.2.7"),
            Change { ttl: "90s".into(), choice: "web".into(), ..Change::new(Act::Block, "192.0.2.7") },
            Change { ttl: "60s".into(), ..Change::new(Act::Allow, "192.0.2.7") },
            Change::new(Act::Disallow, "192.0.2.7"),
            Change { choice: "admin:viewer".into(), ..Change::new(Act::SetRole, "alice") },
            Change::new(Act::EnablePerson, "alice"),
            Change::new(Act::RemovePerson, "alice"),
        ];
        for change in changes {
            let request = change.request(NOW).unwrap();
            assert_eq!(Change::from_request(request, NOW), Some(change));
        }
        assert!(Change::new(Act::Resolve, "x").request(NOW).is_err());
    }
}
