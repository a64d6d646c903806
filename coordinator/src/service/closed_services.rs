//! Names the Kubernetes Services that scoped blocks close.

use super::Service;
use netguard_core::exposed::ExposedServices;
use netguard_proto::v1;
use std::collections::BTreeSet;

/// The most Services and endpoints that are named for one decision.
const MAX_SERVICES: usize = 3;
const MAX_ENDPOINTS: usize = 64;
/// The most bytes that the names take in a message. A namespace and a name have 63 each.
pub(super) const MAX_NAME_BYTES: usize = MAX_SERVICES * 132;

impl Service {
    pub(super) fn with_closed_services(
        &self,
        mut list: v1::ListDecisionsResponse,
    ) -> v1::ListDecisionsResponse {
        let services = self.shared.pipeline.exposure.borrow().services.clone();
        list.decisions.iter_mut().for_each(|decision| name_services(&services, decision));
        list
    }

    pub(super) fn with_closed_endpoints(&self, mut explanation: v1::Explanation) -> v1::Explanation {
        let services = self.shared.pipeline.exposure.borrow().services.clone();
        for decision in explanation.decisions.iter_mut().filter_map(|explained| explained.decision.as_mut()) {
            name_services(&services, decision);
            name_endpoints(&services, decision);
        }
        explanation
    }
}

fn name_services(services: &ExposedServices, decision: &mut v1::Decision) {
    let Ok(scope) = decision.ports.parse() else { return };
    let names: BTreeSet<&String> = services.closed_by(scope).map(|service| &service.name).collect();
    decision.closed_services = names.into_iter().take(MAX_SERVICES).cloned().collect();
}

fn name_endpoints(services: &ExposedServices, decision: &mut v1::Decision) {
    let Ok(scope) = decision.ports.parse() else { return };
    let endpoints = services.closed_by(scope).flat_map(|service| service.endpoints.keys());
    decision.closed_endpoints = endpoints.take(MAX_ENDPOINTS).map(ToString::to_string).collect();
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::exposed::ExposedService;
    use netguard_proto::json;

    #[test]
    fn a_scoped_block_says_what_it_closes() {
        let site =
            ExposedService::balanced("shop/site", &["203.0.113.80".parse().unwrap()], &[(443, 30_443)]);
        let services = ExposedServices::new(vec![site]);
        let shown = |ports: &str| {
            let mut decision = v1::Decision { ports: ports.to_owned(), ..v1::Decision::default() };
            name_services(&services, &mut decision);
            name_endpoints(&services, &mut decision);
            let decision = json::Decision::from(decision);
            (decision.scope_text(), decision.closed_endpoints.join(" "))
        };
        let closed =
            (" (only port 30443 and all of shop/site)".to_owned(), "*:30443 203.0.113.80:443".to_owned());
        assert_eq!(shown("30443"), closed);
        assert_eq!(shown("ssh"), (" (only ssh)".to_owned(), String::new()));
        assert_eq!(shown(""), (String::new(), String::new()));
    }
}
