//! An installation of the chart, and the names that `templates/coordinator/login.yaml` derives from it.

use super::user_name::admin_name;
use serde::{Deserialize, Serialize};

/// The API group and the resource on which RBAC grants NetGuard's roles. The API server serves neither.
pub(super) const GROUP: &str = "netguard.io";
pub(super) const RESOURCE: &str = "fleets";

/// The coordinators of one installation.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Release {
    pub namespace: String,
    /// The name of their StatefulSet.
    pub name: String,
}

impl Release {
    /// Returns its name among the resources of RBAC, which is unique in the cluster.
    pub(super) fn fleet(&self) -> String {
        format!("{}.{}", self.namespace, self.name)
    }

    /// Is the inverse of [`Self::fleet`]. A namespace contains no dot.
    pub(super) fn from_fleet(fleet: &str) -> Option<Self> {
        let (namespace, name) = fleet.split_once('.')?;
        Some(Self { namespace: namespace.to_owned(), name: name.to_owned() })
    }

    pub(super) fn signer_name(&self) -> String {
        format!("{GROUP}/{}", self.fleet())
    }

    /// Returns the name of the ConfigMap with the fleet's CA certificate.
    pub(super) fn published(&self) -> String {
        format!("{}-ca", self.name)
    }

    /// Returns the refusal of a user, with the command that grants a role.
    pub(super) fn describe_missing_binding(&self, user: &str) -> String {
        let Self { namespace, name } = self;
        let role = format!("{name}-{namespace}-viewer");
        let quoted = shlex::try_quote(user).unwrap_or_else(|_| "USER".into());
        format!(
            "the Kubernetes user {user} has no role for {name} in the namespace {namespace}. A cluster admin grants \
             viewer, operator or owner with: kubectl create clusterrolebinding {role}-{} --clusterrole={role} --user={quoted}",
            admin_name(user)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_user_stays_one_argument_of_the_printed_command() {
        let user = "auth0|alice; reboot";
        let text = Release::from_fleet("security.netguard").unwrap().describe_missing_binding(user);
        let words = shlex::split(text.split_once("with: ").unwrap().1).unwrap();
        assert_eq!(
            words[4..],
            ["--clusterrole=netguard-security-viewer".to_owned(), format!("--user={user}")]
        );
    }
}
