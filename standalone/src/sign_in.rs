//! Creates the link with which the operator signs in to the console, for `netguard run --sign-in`.

use crate::app::Running;
use anyhow::Context as _;
use netguard_core::escape;
use std::ffi::OsStr;

/// Returns a link for the person with this name, who becomes an owner if the name is new. It is made with the owner's
/// certificate, so that the audit trail shows it like any other.
///
/// Errors: the console does not run, or the coordinator refused the name.
pub(crate) async fn link(running: &Running, name: &str) -> anyhow::Result<String> {
    let console = running.console_url.as_deref().context("the web console does not run")?;
    let is_known = running.coordinator.consensus.ledger().people().get(name).is_some();
    let command: &[&str] = if is_known { &["link"] } else { &["add", "--role", "owner"] };
    let server = running.coordinator.agents.to_string();
    let before = ["netguard-admin", "--server", &server, "--identity"].map(OsStr::new);
    let after = [&["people"], command, &["--", name]].concat().into_iter().map(OsStr::new);
    let arguments = before.into_iter().chain([running.admin_dir.as_os_str()]).chain(after);
    let (mut printed, mut remarks) = (Vec::new(), Vec::new());
    let code = netguard_admin::run(arguments, &mut printed, &mut remarks).await;
    anyhow::ensure!(code == 0, "{}", escape::one_line(String::from_utf8_lossy(&remarks).trim()));
    // The command knows the console's address only after the console has connected.
    let printed = String::from_utf8(printed)?;
    let path = printed.find(netguard_proto::SIGN_IN_LINK_PATH).and_then(|start| printed.get(start..));
    Ok(format!("{}{}", console.trim_end_matches('/'), path.context("the coordinator sent no link")?.trim()))
}
