//! Chooses the class of a client's probe by its earlier requests.

use super::sites::page_length;
use crate::{lanes::LaneTable, pace::Allowance};
use memchr::memmem;
use netguard_attacks::{File, SoughtPath};
use netguard_core::{balance::Class, logs::LoggedRequest, standing::holder, time::Timestamp};
use std::time::Duration;

/// Most pairs of a client and a path, at some 40 bytes each.
const MAX_SOUGHT: usize = 32_768;
const SOUGHT_FOR: Duration = Duration::from_secs(3 * 86_400);
/// Missing scripts that follow each other within this time are a search.
const SEARCH_PAUSE: Duration = Duration::from_secs(120);
/// Time in which a client follows a redirect.
const FOLLOWED_WITHIN: Duration = Duration::from_secs(10);
/// Each page that a client gets pays for one dead link, and it can save this many.
const MAX_SAVED_PAGES: u8 = 20;
/// Number of different scripts with equally long answers from which these are taken for one page.
const ALIKE_FROM: u8 = 3;
/// The fastest pace of a monitor, and of an app whose calls get the same answer. Each may be ahead by some requests.
const MONITORING: Duration = Duration::from_secs(1);
const MONITORING_LEAD: Duration = Duration::from_secs(5);
const POLLING: Duration = Duration::from_secs(60);
const POLLING_LEAD: Duration = Duration::from_secs(1_800);
/// Parts of the user agents of WordPress's own programs.
const WORDPRESS_APPS: [&[u8]; 3] = [b"wp-android", b"wp-iphone", b"Jetpack"];
/// Equal answers differ by this many bytes if a log includes their headers.
const HEADER_BYTES: u64 = 100;

/// When each client first sought each path.
#[derive(Debug)]
pub(super) struct Sought(LaneTable<u64, Timestamp, 1>);

impl Sought {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Records a path, and returns whether it is new for the client.
    pub(super) fn add(&mut self, request: &LoggedRequest<'_>, path: u64, at: Timestamp) -> bool {
        let first =
            self.0.renew(self.0.hash(&(holder(request.source), path)), MAX_SOUGHT, Timestamp::default);
        first.filter(|first| at.since(**first) >= SOUGHT_FOR).map(|first| *first = at).is_some()
    }
}

/// The latest requests of one client.
#[derive(Debug, Default)]
pub(super) struct Probes {
    /// Digests of the latest pages that it got, and the number of dead links that these pay for.
    pages: [u16; 8],
    saved_pages: u8,
    missed_at: Timestamp,
    redirected_at: Timestamp,
    repeats: Allowance,
    /// The length of the last answer to a script that the site had not served, and the number of those like it.
    page_length: u64,
    alike: u8,
    call_length: Option<u64>,
    calls: Allowance,
}

impl Probes {
    pub(super) fn add_page(&mut self, path: u64) {
        let page = (path & 0xffff) as u16;
        if !self.pages.contains(&page) {
            self.pages.rotate_right(1);
            self.pages[0] = page;
            self.saved_pages = (self.saved_pages + 1).min(MAX_SAVED_PAGES);
        }
    }

    /// Records the success of a path that the site has not served before. Returns whether several such got the same page.
    pub(super) fn gets_one_page(&mut self, request: &LoggedRequest<'_>, path: &SoughtPath) -> bool {
        let is_check = *request.method == *b"HEAD" && path.file == Some(File::Archive);
        let Some(length) = page_length(request).or(is_check.then_some(0)) else { return false };
        let is_alike = std::mem::replace(&mut self.page_length, length) == length;
        self.alike = if is_alike { self.alike.saturating_add(1) } else { 1 };
        self.alike >= ALIKE_FROM
    }

    pub(super) fn on_secret(
        &mut self,
        request: &LoggedRequest<'_>,
        is_new: bool,
        at: Timestamp,
    ) -> Option<Class> {
        let has_followed = at.since(std::mem::take(&mut self.redirected_at)) < FOLLOWED_WITHIN;
        if !is_new && has_followed {
            return None;
        }
        if (300..400).contains(&request.status) {
            self.redirected_at = at;
        }
        let is_reload = at.since(std::mem::replace(&mut self.missed_at, at)) <= SEARCH_PAUSE && !is_new;
        Some(if is_reload { Class::Doubtful } else { Class::Secret })
    }

    /// Classifies a post to `xmlrpc.php`, which answers apps and guessers with 200. Guessers always get the same text.
    pub(super) fn on_call(&mut self, request: &LoggedRequest<'_>, at: Timestamp) -> Option<Class> {
        let lengths = std::mem::replace(&mut self.call_length, request.bytes).zip(request.bytes);
        let difference =
            lengths.filter(|_| request.status == 200).map_or(0, |(last, length)| last.abs_diff(length));
        // Not every log has user agents.
        let is_jetpack = memmem::find(&request.target, b"?for=jetpack").is_some();
        if is_jetpack || WORDPRESS_APPS.iter().any(|app| memmem::find(&request.agent, app).is_some()) {
            let pace = if difference > 0 { MONITORING } else { POLLING };
            return self.calls.is_exceeded(pace, POLLING_LEAD, at).then_some(Class::Call);
        }
        Some(if difference > HEADER_BYTES { Class::Minor } else { Class::Call })
    }

    pub(super) fn on_new_application(&mut self, at: Timestamp) -> Class {
        self.missed_at = at;
        Class::Application
    }

    pub(super) fn on_new_path(&mut self, path: &SoughtPath, status: u16, at: Timestamp) -> Option<Class> {
        if self.saved_pages > 0 {
            self.saved_pages -= 1;
            return None;
        }
        if let Some(word) = path.word.filter(|word| word.is_deep && path.file.is_none()) {
            return Some(if word.directories <= 1 { Class::DeadLink } else { Class::Minor });
        }
        let is_search = at.since(std::mem::replace(&mut self.missed_at, at)) <= SEARCH_PAUSE;
        Some(match (is_search, status) {
            // After a session has expired, all its tabs lead to the login.
            (true, 302) if path.word.is_some_and(|word| !word.is_secret) => Class::DeadLink,
            (true, _) => Class::Script,
            // The site or the download may have moved.
            (false, 300..=399) => Class::Minor,
            (false, _) => Class::DeadLink,
        })
    }

    pub(super) fn on_repeat(&mut self, at: Timestamp) -> Option<Class> {
        self.repeats.is_exceeded(MONITORING, MONITORING_LEAD, at).then_some(Class::Doubtful)
    }
}
