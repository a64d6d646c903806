//! Reports directives of nginx with which NetGuard's lines are not safe.

use crate::{
    clock::now,
    conditions::{nginx_unchecked, nginx_unsafe},
    forward_auth::ForwardAuth,
};
use netguard_access::nginx::{Configuration, Lines};
use netguard_proto::convert::Condition;
use std::path::PathBuf;

/// Checks the configuration of nginx, and reads it again only after a change.
#[derive(Debug)]
pub(crate) struct NginxCheck {
    file: PathBuf,
    /// `None` without a listener. The lines do their harm then too, since they let all visitors pass.
    answers: Option<ForwardAuth>,
    configuration: Option<Configuration>,
    /// Whether the files have had the lines with `auth_request`, so that such queries can be theirs.
    was_connected: bool,
}

impl NginxCheck {
    pub(crate) const fn new(file: PathBuf, answers: Option<ForwardAuth>) -> Self {
        Self { file, answers, configuration: None, was_connected: false }
    }

    /// Returns the present conditions. It reads files, and so blocks the thread.
    pub(crate) fn conditions(&mut self) -> Vec<Condition> {
        self.configuration.take_if(|known| known.has_changed());
        let configuration = self.configuration.get_or_insert_with(|| {
            let configuration = Configuration::read(&self.file);
            if let Some(answers) = &self.answers {
                let servers = configuration.servers();
                answers.web().websites().set_nginx(servers, now());
            }
            configuration
        });
        let has_unknown_lines = self.answers.as_ref().is_some_and(|answers| {
            let mut websites = answers.web().websites();
            websites.settle_unconfirmed(now());
            websites.has_unknown_lines()
        });
        self.was_connected |= configuration.has_auth_request();
        let has_queried = self.answers.as_ref().is_some_and(ForwardAuth::was_queried_by_nginx);
        let may_query = self.answers.is_some() && self.file.try_exists().unwrap_or(true);
        let unchecked = match configuration.failure() {
            Some(why) if has_queried || may_query || configuration.has_auth_request() => {
                Some(nginx_unchecked(why))
            }
            None if has_unknown_lines || has_queried && !self.was_connected => Some(nginx_unchecked(
                &format!("an nginx queries NetGuard, but {} does not have its lines", self.file.display()),
            )),
            _ => None,
        };
        let mut conflicts = configuration.conflicts(Lines::Installed);
        conflicts.retain(|conflict| conflict.harm.is_serious());
        nginx_unsafe(&conflicts).into_iter().chain(unchecked).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_nginx_that_may_use_netguard_is_reported() {
        let queried = ForwardAuth::new();
        queried.record_nginx();
        let idle = Some(ForwardAuth::new());
        for (text, answers, expected) in [
            (None, idle.clone(), None),
            (None, Some(queried.clone()), Some("proxy.unchecked")),
            (Some("include closed;"), None, None),
            (Some("include closed;"), idle.clone(), Some("proxy.unchecked")),
            (Some("http { satisfy any; }"), idle, None),
            (Some("http {}"), Some(queried.clone()), Some("proxy.unchecked")),
            (Some("http { auth_request /.netguard; }"), Some(queried), None),
            (Some("http { auth_request /.netguard; satisfy any; }"), None, Some("proxy.unsafe")),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let file = directory.path().join("nginx.conf");
            if let Some(text) = text {
                std::fs::write(&file, text).unwrap();
            }
            let found = NginxCheck::new(file, answers).conditions();
            assert_eq!(Vec::from_iter(found.iter().map(|it| &*it.name)), expected.as_slice(), "{text:?}");
        }
    }
}
