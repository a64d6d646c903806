//! Reports directives of nginx with which NetGuard's lines are not safe.

use crate::{
    clock::now,
    conditions::{nginx_unchecked, proxy_unsafe},
    forward_auth::ForwardAuth,
    nginx_without_lua::NginxWithoutLua,
};
use netguard_access::nginx::{Configuration, Lines};
use netguard_proto::convert::Condition;
use std::path::PathBuf;

const NO_FORWARD_AUTH: &str = "nginx looks for the files of blocks, which NetGuard keeps only with `forward_auth`: \
    run `sudo netguard proxy-config nginx --install --form files`";

/// Checks the configuration of nginx, and reads it again only after a change.
#[derive(Debug)]
pub(crate) struct NginxCheck {
    /// The main file, or `off`.
    file: PathBuf,
    /// `None` without a listener. The lines do their harm then too, since they let all visitors pass.
    answers: Option<ForwardAuth>,
    configuration: Option<Configuration>,
    /// Whether the files have had the lines with `auth_request`, so that such queries can be theirs.
    was_connected: bool,
    without_lua: Option<NginxWithoutLua>,
}

impl NginxCheck {
    pub(crate) const fn new(file: PathBuf, answers: Option<ForwardAuth>) -> Self {
        Self { file, answers, configuration: None, was_connected: false, without_lua: None }
    }

    pub(crate) fn with_files(self, without_lua: Option<NginxWithoutLua>) -> Self {
        Self { without_lua, ..self }
    }

    /// Returns the present conditions. It reads files, and so blocks the thread.
    pub(crate) fn conditions(&mut self) -> Vec<Condition> {
        let is_off = self.file.as_os_str() == "off";
        self.configuration.take_if(|known| known.has_changed());
        let configuration = self.configuration.get_or_insert_with(|| {
            let configuration =
                if is_off { Configuration::default() } else { Configuration::read(&self.file) };
            if let Some(answers) = &self.answers {
                let servers = configuration.servers();
                answers.web().websites().set_nginx(servers, now());
            }
            if let Some(without_lua) = &mut self.without_lua {
                without_lua.follow(&configuration);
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
            _ if is_off => None,
            Some(why) if has_queried || may_query || configuration.has_auth_request() => {
                Some(nginx_unchecked(why))
            }
            None if has_unknown_lines || has_queried && !self.was_connected => Some(nginx_unchecked(
                &format!("an nginx queries NetGuard, but {} does not have its lines", self.file.display()),
            )),
            _ => None,
        };
        let mut conflicts = configuration.conflicts(Lines::Installed);
        if self.answers.as_ref().is_some_and(|answers| answers.web().has_fronts()) {
            conflicts.extend(configuration.conflicts_behind_cdn());
        }
        let mut problems = Vec::from_iter(conflicts.iter().map(ToString::to_string));
        problems.extend(match &self.without_lua {
            Some(without_lua) => without_lua.problem(),
            None => configuration.reads_block_files().then(|| NO_FORWARD_AUTH.to_owned()),
        });
        proxy_unsafe(&problems).into_iter().chain(unchecked).collect()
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
            (Some("http { auth_request /.netguard; }"), Some(queried), Some("proxy.unsafe")),
            (Some("http { server { return 403 'blocked by NetGuard'; } }"), None, Some("proxy.unsafe")),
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
