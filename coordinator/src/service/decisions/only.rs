//! Selects decisions in force by the values by which reports rank them.

use crate::service::{
    error::ServiceError,
    selected::{parse_category, parse_country, parse_service},
    text::{given, parse_prefix},
};
use netguard_core::{
    decision::{Decision, Target},
    kind::Category,
    location::Location,
    net::Prefix,
};
use netguard_intel::Locations;
use netguard_proto::v1;

/// The values that a decision has to have. `None` accepts any.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Only {
    source: Option<Prefix>,
    kind: Option<String>,
    category: Option<Category>,
    country: Option<String>,
    asn: Option<u32>,
    pub(super) host: Option<String>,
    service: Option<String>,
    simulated: Option<bool>,
}

impl TryFrom<v1::Selection> for Only {
    type Error = ServiceError;

    fn try_from(only: v1::Selection) -> Result<Self, ServiceError> {
        Ok(Self {
            source: given(only.source).as_deref().map(parse_prefix).transpose()?,
            kind: given(only.kind),
            category: parse_category(&only.category)?,
            country: parse_country(&only.country)?,
            asn: (only.asn != 0).then_some(only.asn),
            host: given(only.host),
            service: parse_service(&only.service),
            simulated: only.simulated,
        })
    }
}

impl Only {
    pub(super) fn matches(&self, decision: &Decision, locations: &Locations) -> bool {
        let category = || decision.kinds.first().map_or(Category::Manual, |kind| kind.category());
        let is_within = |prefix: Prefix| matches!(&decision.target, Target::Source(source) | Target::SourceAt(_, source) if source.overlaps(&prefix));
        self.simulated.is_none_or(|simulated| simulated == decision.is_simulated())
            && self.source.is_none_or(is_within)
            && self.kind.as_ref().is_none_or(|kind| decision.kinds.iter().any(|known| known.name() == kind))
            && self.category.is_none_or(|wanted| wanted == category())
            && self.host.as_ref().is_none_or(|host| decision.sensors.contains(host))
            && (self.service.is_none() || self.service == decision.service_name())
            && self.is_located(decision, locations)
    }

    fn is_located(&self, decision: &Decision, locations: &Locations) -> bool {
        if self.country.is_none() && self.asn.is_none() {
            return true;
        }
        let Location { country, asn, .. } = locate(decision, locations);
        (self.country.is_none() || self.country == country) && (self.asn.is_none() || self.asn == asn)
    }
}

/// Returns where the source of a decision is. A shield has none.
pub(super) fn locate(decision: &Decision, locations: &Locations) -> Location {
    match &decision.target {
        Target::Source(source) | Target::SourceAt(_, source) => locations.lookup_prefix(*source),
        Target::Service(_) | Target::Flood(_) => Location::default(),
    }
}
