//! Adds countries and networks to answers, and names their source.

use super::{Service, error::ServiceError};
use netguard_core::decision::Target;
use netguard_intel::{Locations, NO_DATABASE};
use netguard_proto::{convert::wire_time, v1};

impl Service {
    /// Describes the database of this coordinator, or says why there is none.
    pub(crate) fn location_source(&self) -> v1::LocationSource {
        let source = self.shared.locations.source();
        let missing = source.credit.is_empty().then(|| NO_DATABASE.to_owned());
        v1::LocationSource {
            credit: source.credit,
            created_at: wire_time(source.created_at),
            problem: source.fault.or(missing).unwrap_or_default(),
        }
    }

    /// Gives the decisions of a list the locations that they lack. A long list takes thousands of reads from a file.
    ///
    /// Errors: the coordinator is stopping.
    pub(crate) async fn locate_list(
        &self,
        mut list: v1::ListDecisionsResponse,
    ) -> Result<v1::ListDecisionsResponse, ServiceError> {
        let locations = self.shared.locations.clone();
        let located = tokio::task::spawn_blocking(move || {
            list.decisions.iter_mut().for_each(|decision| locate(&locations, decision));
            list
        });
        located.await.map_err(|error| ServiceError::internal(error.to_string()))
    }

    /// Gives an explanation the locations of its decisions, and their source.
    pub(crate) fn locate_explanation(&self, mut explanation: v1::Explanation) -> v1::Explanation {
        for decision in explanation.decisions.iter_mut().filter_map(|explained| explained.decision.as_mut()) {
            locate(&self.shared.locations, decision);
        }
        v1::Explanation { locations: Some(self.location_source()), ..explanation }
    }
}

fn locate(locations: &Locations, decision: &mut v1::Decision) {
    if decision.location.is_none()
        && let Some(Ok(Target::Source(prefix))) = decision.target.clone().map(Target::try_from)
    {
        let location = locations.lookup_prefix(prefix);
        decision.location = (!location.is_empty()).then(|| location.into());
    }
}
