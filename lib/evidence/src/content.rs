//! Passes the cluster's instructions about content, such as rule packs, to the program, and reports which content
//! it uses.

use netguard_core::content::UsedContent;
use netguard_proto::{
    convert::{ContentReport, ConvertError, WantedContents},
    v1,
};
use std::future::pending;
use tokio::{sync::watch, time::Instant};

/// The content that a program uses at a time.
pub type ContentUse = (Instant, Vec<UsedContent>);

/// Connects the uplink with the part of a program that fetches and uses content.
#[derive(Debug)]
pub struct ContentLink {
    /// The content that the program has to use. `None` before the first instruction of a coordinator.
    pub wanted: watch::Sender<Option<WantedContents>>,
    pub used: watch::Receiver<ContentUse>,
}

/// Reports about content that have not been sent.
#[derive(Debug)]
pub(crate) struct ContentOutbox {
    link: ContentLink,
    /// Whether this coordinator has sent an instruction, to which a report can refer.
    is_read: bool,
    has_report: bool,
}

impl ContentOutbox {
    pub(crate) const fn new(link: ContentLink) -> Self {
        Self { link, is_read: false, has_report: false }
    }

    /// Pauses reports until the next instruction. Called when the coordinator has changed.
    pub(crate) fn pause(&mut self) {
        (self.is_read, self.has_report) = (false, false);
    }

    /// Passes on an instruction. The next report is sent at once.
    ///
    /// Errors: the instruction is invalid.
    pub(crate) fn receive(&mut self, wanted: v1::WantedContents) -> Result<(), ConvertError> {
        self.link.wanted.send_replace(Some(wanted.try_into()?));
        (self.is_read, self.has_report) = (true, true);
        Ok(())
    }

    /// Waits until the program uses other content. Then [`Self::has_report`] is true.
    pub(crate) async fn changed(outbox: &mut Option<Self>) {
        if let Some(outbox) = outbox
            && outbox.is_read
            && outbox.link.used.changed().await.is_ok()
        {
            outbox.has_report = true;
            return;
        }
        pending().await
    }

    pub(crate) const fn has_report(&self) -> bool {
        self.has_report
    }

    pub(crate) fn take_report(&mut self) -> v1::ContentReport {
        self.has_report = false;
        let (at, contents) = self.link.used.borrow_and_update().clone();
        let since = at.elapsed();
        let until_now = |used: UsedContent| match used.version {
            0 => used,
            _ => UsedContent { used_for: used.used_for + since, ..used },
        };
        ContentReport(contents.into_iter().map(until_now).collect()).into()
    }
}
