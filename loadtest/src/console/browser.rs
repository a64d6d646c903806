//! Debian's Chromium, driven through ChromeDriver.

use super::visitor::PASSWORD;
use crate::{
    fleet::path_to_string,
    world::{World, process::Process},
};
use anyhow::Context;
use fantoccini::{
    Client, ClientBuilder, Locator,
    actions::{InputSource as _, KeyAction, KeyActions},
    elements::Element,
    key::Key,
    wd::WebDriverCompatibleCommand,
};
use http::Method;
use hyper_util::client::legacy::connect::HttpConnector;
use serde_json::{Value, json};
use std::time::Duration;
use url::{ParseError, Url};

const PORT: u16 = 9_515;
/// Time limit for the start of ChromeDriver, for a page, and for an element, on a busy machine.
const DEADLINE: Duration = Duration::from_secs(120);
const DEADLINE_MS: u32 = 120_000;
/// Number of attempts to click an element.
const CLICKS: usize = 4;
/// The browser runs as root, without a screen, and in a network that has only the console.
const ARGUMENTS: [&str; 7] = [
    "--headless=new",
    "--no-sandbox",
    "--disable-dev-shm-usage",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    "--window-size=1366,768",
];
/// Chromium's setting for scripts in pages. 2 disables them.
const SCRIPTS: &str = "profile.managed_default_content_settings.javascript";

/// Whether pages are light or dark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Theme {
    Light,
    Dark,
}

impl Theme {
    pub(super) const ALL: [Self; 2] = [Self::Light, Self::Dark];

    /// Returns the value of `prefers-color-scheme`.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Light => "light",
            Self::Dark => "dark",
        }
    }
}

/// The running ChromeDriver. Dropping it ends the process.
#[derive(Debug)]
pub(super) struct Driver {
    _process: Process,
}

impl Driver {
    pub(super) async fn start(world: &World) -> anyhow::Result<Self> {
        // Profiles and caches disappear with the world.
        let scratch = path_to_string(world.scratch())?;
        let (home, temporary) = (format!("HOME={scratch}"), format!("TMPDIR={scratch}"));
        let port = format!("--port={PORT}");
        let command = [home.as_str(), &temporary, "chromedriver", &port];
        let mut process = Process::start(&world.control, world.scratch(), "chromedriver", "env", &command)?;
        process.wait_until(DEADLINE, "ChromeDriver listens", || world.control.listens(PORT)).await?;
        Ok(Self { _process: process })
    }

    /// Opens a browser with a profile of its own.
    pub(super) async fn open(&self, has_scripts: bool) -> anyhow::Result<Browser> {
        let preferences = if has_scripts { json!({}) } else { json!({ SCRIPTS: 2 }) };
        let capabilities = json!({
            "browserName": "chrome",
            "timeouts": { "pageLoad": DEADLINE_MS, "script": DEADLINE_MS },
            "goog:loggingPrefs": { "browser": "ALL" },
            "goog:chromeOptions": { "args": ARGUMENTS, "prefs": preferences },
        });
        let capabilities = capabilities.as_object().cloned().unwrap_or_default();
        let mut builder = ClientBuilder::new(HttpConnector::new());
        builder.capabilities(capabilities);
        let client = builder.connect(&format!("http://127.0.0.1:{PORT}")).await;
        Ok(Browser { client: client.context("Chromium does not start")? })
    }

    /// Opens a browser, and signs in with a person's first link.
    pub(super) async fn sign_in(&self, link: &str, has_scripts: bool) -> anyhow::Result<Browser> {
        let browser = self.open(has_scripts).await?;
        browser.open(link).await?;
        browser.find("//input[@id='password']").await?.send_keys(PASSWORD).await?;
        browser.find("//input[@id='repeated']").await?.send_keys(PASSWORD).await?;
        // A page does not refresh the part under the pointer, so the form is submitted by keyboard.
        browser.press(Key::Enter).await?;
        browser.find("//header//nav").await.context("the sign-in link opens no page")?;
        Ok(browser)
    }
}

/// A browser with one page.
#[derive(Debug)]
pub(super) struct Browser {
    client: Client,
}

impl Browser {
    /// Opens an address, and waits until the page has loaded.
    pub(super) async fn open(&self, url: &str) -> anyhow::Result<()> {
        self.client.goto(url).await.with_context(|| format!("cannot open {url}"))
    }

    /// Waits for an element, which an XPath expression describes.
    pub(super) async fn find(&self, path: &str) -> anyhow::Result<Element> {
        let found = self.client.wait().at_most(DEADLINE).for_element(Locator::XPath(path)).await;
        found.with_context(|| format!("the page has no {path}"))
    }

    /// Clicks an element. It is looked for again if the page has just replaced its part.
    pub(super) async fn click(&self, path: &str) -> anyhow::Result<()> {
        for _ in 1..CLICKS {
            if self.find(path).await?.click().await.is_ok() {
                return Ok(());
            }
        }
        self.find(path).await?.click().await.with_context(|| format!("cannot click {path}"))
    }

    /// Runs a script in the page, as the body of a function, and returns its result.
    pub(super) async fn run(&self, script: &str, arguments: Vec<Value>) -> anyhow::Result<Value> {
        Ok(self.client.execute(script, arguments).await?)
    }

    /// Runs a script that passes its result to the function in its last argument.
    pub(super) async fn run_until_done(&self, script: &str) -> anyhow::Result<Value> {
        Ok(self.client.execute_async(script, Vec::new()).await?)
    }

    /// Presses a key. It goes to the element with the focus.
    pub(super) async fn press(&self, key: Key) -> anyhow::Result<()> {
        self.type_keys(&char::from(key).to_string()).await
    }

    /// Presses the key of each character.
    pub(super) async fn type_keys(&self, text: &str) -> anyhow::Result<()> {
        let press =
            |keys: KeyActions, value| keys.then(KeyAction::Down { value }).then(KeyAction::Up { value });
        let keys = text.chars().fold(KeyActions::new("keyboard".to_owned()), press);
        Ok(self.client.perform_actions(keys).await?)
    }

    /// Returns the visible part of the page as PNG.
    pub(super) async fn picture(&self) -> anyhow::Result<Vec<u8>> {
        Ok(self.client.screenshot().await?)
    }

    pub(super) async fn set_theme(&self, theme: Theme) -> anyhow::Result<()> {
        let feature = json!({ "name": "prefers-color-scheme", "value": theme.name() });
        self.devtools("Emulation.setEmulatedMedia", json!({ "features": [feature] })).await
    }

    /// Sets the size of the page in pixels. `None`: that of the window.
    pub(super) async fn set_size(&self, size: Option<(u32, u32)>) -> anyhow::Result<()> {
        let Some((width, height)) = size else {
            return self.devtools("Emulation.clearDeviceMetricsOverride", json!({})).await;
        };
        let metrics = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.devtools("Emulation.setDeviceMetricsOverride", metrics).await
    }

    /// Sends a command of the DevTools protocol.
    pub(super) async fn devtools(&self, command: &str, parameters: Value) -> anyhow::Result<()> {
        let body = json!({ "cmd": command, "params": parameters });
        self.client.issue_cmd(ChromeCommand { path: "goog/cdp/execute", body }).await?;
        Ok(())
    }

    /// Returns the errors of scripts, and the violations of the content security policy, since the last call.
    pub(super) async fn errors(&self) -> anyhow::Result<Vec<String>> {
        let command = ChromeCommand { path: "se/log", body: json!({ "type": "browser" }) };
        let log = self.client.issue_cmd(command).await?;
        let text = |entry: &Value, field: &str| {
            entry.get(field).and_then(Value::as_str).unwrap_or_default().to_owned()
        };
        // The source `network` reports pages that do not exist.
        let is_error =
            |entry: &&Value| text(entry, "level") == "SEVERE" && text(entry, "source") != "network";
        let errors = log.as_array().into_iter().flatten().filter(is_error);
        Ok(errors.map(|entry| text(entry, "message")).collect())
    }

    pub(super) async fn close(self) -> anyhow::Result<()> {
        Ok(self.client.close().await?)
    }
}

/// A command that only ChromeDriver has.
#[derive(Debug)]
struct ChromeCommand {
    path: &'static str,
    body: Value,
}

impl WebDriverCompatibleCommand for ChromeCommand {
    fn endpoint(&self, base_url: &Url, session_id: Option<&str>) -> Result<Url, ParseError> {
        base_url.join(&format!("session/{}/{}", session_id.unwrap_or_default(), self.path))
    }

    fn method_and_body(&self, _: &Url) -> (Method, Option<String>) {
        (Method::POST, Some(self.body.to_string()))
    }
}
