//! The Kubernetes objects and Helm values with which ingress controllers query the responders.
//!
//! Invariant: visitors pass while no responder answers.

/// An ingress controller, or an implementation of the Gateway API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Controller {
    Traefik,
    EnvoyGateway,
    Istio,
}

/// The names that the objects of a controller refer to.
#[derive(Debug, Clone, Copy)]
pub struct Installation<'a> {
    pub service: ForwardAuthService<'a>,
    /// The ConfigMap with the fleet's authority, in the namespace of the Service.
    pub ca_config_map: &'a str,
    /// The namespace of Traefik, or that of the gateway.
    pub namespace: &'a str,
    /// The Gateway to protect, instead of the controller's usual ones.
    pub gateway: Option<&'a str>,
    /// The prefixes of the CDNs and load balancers.
    pub fronts: &'a [String],
}

/// The Service of the responders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ForwardAuthService<'a> {
    name: &'a str,
    namespace: &'a str,
    port: u16,
}

impl<'a> ForwardAuthService<'a> {
    /// Reads `NAME.NAMESPACE.svc:PORT`.
    #[must_use]
    pub fn parse(address: &'a str) -> Option<Self> {
        let (host, port) = address.split_once(".svc:")?;
        let (name, namespace) = host.split_once('.')?;
        Some(Self { name, namespace, port: port.parse().ok()? })
    }
}

impl Controller {
    pub const ALL: [Self; 3] = [Self::Traefik, Self::EnvoyGateway, Self::Istio];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Traefik => "traefik",
            Self::EnvoyGateway => "envoy-gateway",
            Self::Istio => "istio",
        }
    }

    /// Returns the namespace that the controller's own manual uses.
    #[must_use]
    pub const fn usual_namespace(self) -> &'static str {
        match self {
            Self::Traefik => "traefik",
            Self::EnvoyGateway => "default",
            Self::Istio => "istio-system",
        }
    }

    /// Returns its objects, as a stream of YAML documents.
    #[must_use]
    pub fn objects(self, installation: &Installation<'_>) -> String {
        installation.fill(match self {
            Self::Traefik => include_str!("controllers/traefik.txt"),
            Self::EnvoyGateway => include_str!("controllers/envoy-gateway.txt"),
            Self::Istio => include_str!("controllers/istio.txt"),
        })
    }

    /// Returns the values for its Helm chart, if the objects are not enough.
    #[must_use]
    pub fn helm_values(self, installation: &Installation<'_>) -> Option<String> {
        let template = match self {
            Self::Traefik => include_str!("controllers/traefik-values.txt"),
            Self::EnvoyGateway => return None,
            Self::Istio => include_str!("controllers/istio-values.txt"),
        };
        Some(installation.fill(template))
    }
}

impl Installation<'_> {
    /// Replaces the variables, and leaves out the lines that end with a condition that is false.
    fn fill(&self, template: &str) -> String {
        let conditions = [
            (" IF_FRONT", !self.fronts.is_empty()),
            (" IF_GATEWAY", self.gateway.is_some()),
            (" UNLESS_GATEWAY", self.gateway.is_none()),
        ];
        let mut text = String::new();
        for line in template.lines() {
            let conditional =
                conditions.iter().find_map(|(mark, is_true)| Some((line.strip_suffix(*mark)?, *is_true)));
            if let (line, true) = conditional.unwrap_or((line, true)) {
                text.extend([line, "\n"]);
            }
        }
        text.replace("$SERVICE", self.service.name)
            .replace("$AGENTS", self.service.namespace)
            .replace("$PORT", &self.service.port.to_string())
            .replace("$CA", self.ca_config_map)
            .replace("$NAMESPACE", self.namespace)
            .replace("$GATEWAY", self.gateway.unwrap_or_default())
            .replace("$FRONTS", &self.fronts.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_norway::Value;

    fn installation<'a>(gateway: Option<&'a str>, fronts: &'a [String]) -> Installation<'a> {
        let service = ForwardAuthService::parse("edge-forward-auth.agents.svc:9446").unwrap();
        Installation { service, ca_config_map: "edge-ca", namespace: "ingress", gateway, fronts }
    }

    fn object(controller: Controller, installation: &Installation<'_>, kind: &str) -> Value {
        let text = controller.objects(installation);
        let mut objects = text.split("\n---\n").map(|text| serde_norway::from_str::<Value>(text).unwrap());
        objects.find(|object| object["kind"] == kind).unwrap()
    }

    #[test]
    fn all_objects_and_values_are_yaml_without_a_variable_left() {
        let fronts = ["10.0.8.0/24".to_owned(), "2001:db8::/32".to_owned()];
        for installation in [installation(None, &[]), installation(Some("public"), &fronts)] {
            for controller in Controller::ALL {
                let objects = controller.objects(&installation);
                let values = controller.helm_values(&installation);
                for text in objects.split("\n---\n").chain(values.as_deref()) {
                    assert!(serde_norway::from_str::<Value>(text).unwrap().is_mapping(), "{text}");
                    assert!(!text.contains(['$', '_']), "{text}");
                }
            }
        }
    }

    #[test]
    fn a_named_gateway_replaces_the_selector() {
        for (controller, kind, selector) in [
            (Controller::EnvoyGateway, "SecurityPolicy", "targetSelectors"),
            (Controller::Istio, "AuthorizationPolicy", "selector"),
        ] {
            let usual = &object(controller, &installation(None, &[]), kind)["spec"];
            assert!(usual["targetRefs"].is_null() && !usual[selector].is_null(), "{usual:?}");
            let named = &object(controller, &installation(Some("public"), &[]), kind)["spec"];
            assert!(named["targetRefs"][0]["name"] == "public" && named[selector].is_null(), "{named:?}");
        }
    }

    #[test]
    fn traefik_believes_forwarded_headers_only_from_fronts() {
        let trusted = |fronts: &[String]| {
            let values = Controller::Traefik.helm_values(&installation(None, fronts)).unwrap();
            let lists = values.lines().filter_map(|line| Some(line.split_once("trustedIPs=")?.1.to_owned()));
            lists.collect::<Vec<_>>()
        };
        assert!(trusted(&[]).is_empty());
        assert_eq!(trusted(&["10.0.8.0/24".to_owned(), "::1/128".to_owned()]), ["10.0.8.0/24,::1/128"; 2]);
    }
}
