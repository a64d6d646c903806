//! A person who uses dialogs with the keyboard alone.

use crate::{
    console::{ConsoleArgs, accessibility::PHONE, browser::Browser},
    fleet::admin_client::AdminClient,
};
use anyhow::{Context, bail, ensure};
use fantoccini::key::Key;
use netguard_proto::{
    json::AuditEntry,
    v1::{AuditFilter, ListAuditRequest},
};
use netguard_testkit::waiting::Wait;
use serde_json::Value;
use std::{cell::Cell, path::Path, time::Duration};

pub(super) const OWNER: &str = "alice";
/// Time limit for each step, on a busy machine.
pub(super) const DEADLINE: Duration = Duration::from_secs(60);
/// The most controls of a dialog, and the most choices of a list.
const MAX_KEYS: usize = 100;
/// Gives the focus to a link with this address, as a page would have it.
const FOCUS_LINK: &str = r#"
document.querySelector("dialog")?.replaceChildren();
const link = Object.assign(document.createElement("a"), { href: arguments[0], textContent: "Change" });
(document.querySelector("dialog") ?? document.querySelector("main")).appendChild(link).focus();
"#;
const IS_SETTLED: &str =
    "document.querySelector('dialog form.change:not([data-state]), dialog [data-result]')";

pub(super) struct Desk<'a> {
    pub(super) browser: &'a Browser,
    pub(super) admin: &'a AdminClient,
    pub(super) console: &'a str,
    /// The directory for pictures of the dialogs.
    pub(super) pictures: Option<&'a Path>,
    /// The number of changes that were made.
    pub(super) made: Cell<usize>,
}

impl<'a> Desk<'a> {
    pub(super) fn new(
        browser: &'a Browser,
        admin: &'a AdminClient,
        console: &'a str,
        args: &'a ConsoleArgs,
    ) -> Self {
        Self { browser, admin, console, pictures: args.screenshots.as_deref(), made: Cell::default() }
    }

    pub(super) async fn visit(&self, path: &str) -> anyhow::Result<()> {
        self.browser.open(&format!("{}{path}", self.console)).await
    }

    /// Returns the value of a JavaScript expression.
    pub(super) async fn read(&self, expression: &str) -> anyhow::Result<Value> {
        self.browser.run(&format!("return {expression};"), Vec::new()).await
    }

    pub(super) async fn text(&self, selector: &str) -> anyhow::Result<String> {
        let text = self.read(&format!("document.querySelector('{selector}')?.textContent ?? ''")).await?;
        Ok(text.as_str().unwrap_or_default().to_owned())
    }

    pub(super) async fn wait_for(&self, condition: &str) -> anyhow::Result<()> {
        let script = format!(
            "const done = arguments[0], end = Date.now() + {}; \
             (function look() {{ const is = !!({condition}); is || Date.now() > end ? done(is) : setTimeout(look, 10); }})();",
            DEADLINE.as_millis()
        );
        ensure!(
            self.browser.run_until_done(&script).await? == true,
            "never {condition}: {}",
            self.text("dialog").await?
        );
        Ok(())
    }

    /// Opens the dialog with this query, and types into its fields.
    pub(super) async fn open(&self, query: &str, fields: &[(&str, &str)]) -> anyhow::Result<()> {
        self.browser.run(FOCUS_LINK, vec![format!("/ui/preview?act={query}").into()]).await?;
        self.browser.press(Key::Enter).await?;
        self.wait_for(IS_SETTLED).await?;
        self.fill(fields).await?;
        self.picture(query.split('&').next().unwrap_or_default()).await
    }

    /// Types into fields, and waits for the preview of their values.
    pub(super) async fn fill(&self, fields: &[(&str, &str)]) -> anyhow::Result<()> {
        for (name, value) in fields {
            let field = format!("document.getElementById('field-{name}')");
            if self.read(&format!("!!{field}.closest('details:not([open])')")).await? == true {
                self.move_to("dialog summary").await?;
                self.browser.press(Key::Enter).await?;
            }
            self.move_to(&format!("[id=\"field-{name}\"]")).await?;
            let place = self
                .read(&format!("[...{field}.options ?? []].findIndex((it) => it.value === {value:?})"))
                .await?;
            match place.as_u64() {
                Some(place) => {
                    let keys = std::iter::repeat_n(char::from(Key::Down), usize::try_from(place)?);
                    self.browser
                        .type_keys(&String::from_iter([char::from(Key::Home)].into_iter().chain(keys)))
                        .await?;
                    // Another choice can bring other fields.
                    self.wait_for(IS_SETTLED).await?;
                }
                None => {
                    self.read(&format!("{field}.select()")).await?;
                    self.browser.type_keys(&format!("{}{value}", char::from(Key::Backspace))).await?;
                }
            }
            ensure!(
                self.read(&format!("{field}.value")).await? == *value,
                "the field {name} does not take `{value}`"
            );
        }
        if self.read("!!document.querySelector('dialog button.primary')").await? == true {
            self.move_to("dialog button.primary").await?;
        }
        self.wait_for(IS_SETTLED).await
    }

    /// Presses the Tab key until an element has the focus.
    async fn move_to(&self, selector: &str) -> anyhow::Result<()> {
        for _ in 0..MAX_KEYS {
            if self.read(&format!("document.activeElement.matches('{selector}')")).await? == true {
                return Ok(());
            }
            self.browser.press(Key::Tab).await?;
        }
        bail!("{selector} cannot be reached by keyboard: {}", self.text("dialog").await?)
    }

    /// Presses the button, and returns what the dialog says then.
    pub(super) async fn press(&self) -> anyhow::Result<String> {
        self.move_to("dialog button.primary").await?;
        self.browser.press(Key::Enter).await?;
        self.wait_for(IS_SETTLED).await?;
        self.text("dialog").await
    }

    /// Presses the button, and returns its label. The result has to name the same change.
    pub(super) async fn confirm(&self) -> anyhow::Result<String> {
        let label = self.text("dialog button.primary").await?;
        let said = self.press().await?;
        ensure!(self.text("dialog h1").await? == format!("Done: {label}"), "`{label}` ends with: {said}");
        self.made.set(self.made.get() + 1);
        Ok(label)
    }

    /// Makes a change, whose button and whose sentence in Activity have to begin as given.
    pub(super) async fn make(
        &self,
        query: &str,
        fields: &[(&str, &str)],
        (label, did): (&str, &str),
    ) -> anyhow::Result<()> {
        self.open(query, fields).await.with_context(|| query.to_owned())?;
        let pressed = self.confirm().await?;
        ensure!(pressed.starts_with(label), "the button says `{pressed}`, and not `{label}`");
        self.wait_for_activity(did).await
    }

    /// Opens a dialog again and again, until its preview has these words.
    pub(super) async fn wait_for_preview(&self, query: &str, words: &str) -> anyhow::Result<()> {
        let wait = Wait::at_most(DEADLINE);
        loop {
            self.open(query, &[]).await?;
            let said = self.text("dialog .outcome").await?;
            if said.contains(words) {
                return Ok(());
            }
            ensure!(wait.pause().await, "the preview of {query} does not say `{words}`: {said}");
        }
    }

    /// Opens a dialog without fields, which has to give this reason instead of a button.
    pub(super) async fn expect_refusal(&self, query: &str, why: &str) -> anyhow::Result<()> {
        self.wait_for_preview(query, why).await?;
        ensure!(self.text("dialog button.primary").await?.is_empty(), "{query} is refused, and has a button");
        Ok(())
    }

    /// Follows the link to the undo in a result, and makes that change.
    pub(super) async fn undo(&self) -> anyhow::Result<()> {
        self.move_to("dialog .actions a:not([data-closes])").await?;
        self.browser.press(Key::Enter).await?;
        self.wait_for("document.querySelector('dialog form.change')").await?;
        self.picture("undo").await?;
        self.confirm().await.map(drop)
    }

    /// Waits until the owner's latest entry in the audit trail begins with these words after the name.
    pub(super) async fn wait_for_activity(&self, did: &str) -> anyhow::Result<()> {
        let wait = Wait::at_most(DEADLINE);
        loop {
            let latest = self.admin.call("audit", |mut client| async move {
                let only = Some(AuditFilter { actor: OWNER.to_owned(), ..AuditFilter::default() });
                client.list_audit(ListAuditRequest { before: Some(0), limit: 1, only, after: 0 }).await
            });
            let sentence = AuditEntry::from(latest.await?.entries.pop().unwrap_or_default()).sentence;
            if sentence.starts_with(&format!("{OWNER} {did}")) {
                return Ok(());
            }
            ensure!(wait.pause().await, "Activity says `{sentence}`, and not `{did}`");
        }
    }

    /// Writes pictures of the page at 1280 pixels and on a phone, if they are wanted.
    pub(super) async fn picture(&self, name: &str) -> anyhow::Result<()> {
        let Some(directory) = self.pictures else { return Ok(()) };
        std::fs::create_dir_all(directory)?;
        for (form, size) in [("phone", PHONE), ("laptop", (1_280, 800))] {
            self.browser.set_size(Some(size)).await?;
            std::fs::write(directory.join(format!("{name}-{form}.png")), self.browser.picture().await?)?;
        }
        Ok(())
    }
}
