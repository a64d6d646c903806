//! The name of a Kubernetes pod in detections, events and alerts.

use crate::subject::{MAX_SUBJECT_NAME, Subject, SubjectName};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A pod, which stands in the place of a host as `NAMESPACE/WORKLOAD/POD`, or as `NAMESPACE/POD` if it is its own workload.
/// No host has a slash in its name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodName {
    pub namespace: String,
    pub workload: String,
    pub name: String,
}

impl PodName {
    /// Reads the form that `Display` writes. Returns `None` for the name of a host.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (namespace, rest) = text.split_once('/')?;
        let (workload, name) = rest.split_once('/').unwrap_or((rest, rest));
        let is_name = |name: &&str| {
            !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
        };
        [namespace, workload, name].iter().all(is_name).then(|| Self {
            namespace: namespace.to_owned(),
            workload: workload.to_owned(),
            name: name.to_owned(),
        })
    }

    /// Returns the subject of a detection about the pod. A name that is too long for one loses its workload, and then its end.
    #[must_use]
    pub fn subject(&self) -> Subject {
        let mut text = self.to_string();
        if text.len() > MAX_SUBJECT_NAME {
            text = format!("{}/{}", self.namespace, self.name);
        }
        Subject::Host(SubjectName::from_stored(crate::escape::beginning(&text, MAX_SUBJECT_NAME).to_owned()))
    }
}

impl fmt::Display for PodName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { namespace, workload, name } = self;
        if workload == name {
            write!(f, "{namespace}/{name}")
        } else {
            write!(f, "{namespace}/{workload}/{name}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_pods_are_read_back_and_those_of_hosts_are_none() {
        for (text, workload) in
            [("shop/storefront/storefront-7d9f8-x2x4z", "storefront"), ("shop/debug", "debug")]
        {
            let pod = PodName::parse(text).unwrap();
            assert_eq!((pod.namespace.as_str(), pod.workload.as_str()), ("shop", workload));
            assert_eq!(pod.subject().to_string(), format!("host:{text}"));
        }
        for text in ["node-1", "shop/", "a/b/c/d", "shop/`id`"] {
            assert_eq!(PodName::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_long_name_fits_into_a_subject() {
        let pod = PodName { namespace: "shop".into(), workload: "w".repeat(200), name: "p".repeat(200) };
        assert_eq!(pod.subject().to_string(), format!("host:shop/{}", pod.name));
    }
}
