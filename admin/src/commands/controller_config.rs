//! `proxy-config` on Kubernetes: prints the objects or Helm values that connect an ingress controller.

use crate::{
    Failure,
    args::ProxyConfigArgs,
    cluster::Cluster,
    output::{Output, View},
};
use netguard_access::{Controller, ForwardAuthService, Installation};
use serde::Serialize;

const NO_SERVICE: &str = "forward authentication is off, or uses your own certificate: in NetGuard's Helm chart, \
    set responder.forwardAuth.enabled=true, and leave responder.forwardAuth.tlsSecret empty. If you just have, wait until \
    all coordinators have restarted";
const NO_FRONT: &str = "If a CDN or load balancer names its clients in X-Forwarded-For, list it in the policy's \
    `trusted.fronts`. Otherwise it counts as the client.";

#[derive(Serialize)]
struct ControllerConfig {
    yaml: String,
}

impl View for ControllerConfig {
    fn text(&self, _: u64) -> String {
        self.yaml.clone()
    }
}

pub(super) async fn print(
    controller: Controller,
    args: &ProxyConfigArgs,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    if controller == Controller::Traefik && args.gateway.is_some() {
        return Err(Failure::usage("Traefik checks all requests of its entry points: leave out --gateway"));
    }
    let access = super::access::fetch(cluster).await?;
    let service = ForwardAuthService::parse(&access.forward_auth_service);
    let installation = Installation {
        service: service.ok_or_else(|| Failure::Refused(NO_SERVICE.to_owned()))?,
        ca_config_map: &access.ca_config_map,
        namespace: args.namespace.as_deref().unwrap_or(controller.usual_namespace()),
        gateway: args.gateway.as_deref(),
        fronts: &access.fronts,
    };
    let yaml = if args.helm_values {
        let values = controller.helm_values(&installation);
        values.ok_or_else(|| {
            Failure::usage("this controller needs only the objects: leave out --helm-values")
        })?
    } else {
        controller.objects(&installation)
    };
    output.show(&ControllerConfig { yaml })?;
    if let Some(order) = order_of_steps(controller) {
        output.remark(order);
    }
    if access.fronts.is_empty() {
        output.remark(NO_FRONT);
    }
    Ok(())
}

/// Returns the order in which the site stays up.
const fn order_of_steps(controller: Controller) -> Option<&'static str> {
    match controller {
        Controller::Traefik => Some(
            "Apply the objects first, and then give Traefik's chart the values from --helm-values. With the values \
             alone, Traefik serves nobody.",
        ),
        Controller::EnvoyGateway => None,
        Controller::Istio => Some(
            "Give istiod's chart the values from --helm-values first, and then apply the objects. Delete the \
             AuthorizationPolicy before you uninstall NetGuard or turn forward authentication off, or Istio serves nobody.",
        ),
    }
}
