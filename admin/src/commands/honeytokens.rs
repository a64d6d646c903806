//! `honeytoken`: creates, lists and revokes honeytokens.

use super::{change, preview};
use crate::{
    Failure,
    args::HoneytokenCommand,
    cluster::{Cluster, Retry},
    escape,
    moment::ago,
    output::{Format, Output, View, table},
};
use netguard_core::honeytoken::HoneytokenKind;
use netguard_proto::{
    json::{Honeytokens, NewHoneytoken},
    v1::{self, preview_request::Change},
};
use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

pub(super) async fn execute(
    command: Option<HoneytokenCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(HoneytokenCommand::List) {
        HoneytokenCommand::Create { kind, place, format, endpoint, out } => {
            let is_document = kind == HoneytokenKind::Document.name();
            let is_pdf =
                is_document && out.as_deref().and_then(Path::extension).is_some_and(|it| it == "pdf");
            let format = format.or_else(|| is_pdf.then(|| "pdf".to_owned())).unwrap_or_default();
            let endpoint = endpoint.unwrap_or_default();
            let request = v1::CreateHoneytokenRequest { kind, place, format, endpoint };
            if output.is_preview {
                return preview::show(Change::CreateHoneytoken(request), cluster, output).await;
            }
            let is_for_people = output.format == Format::Table;
            let new = NewHoneytoken::from(match &out {
                Some(path) => create_in(path, &request, cluster).await?,
                None if is_document && is_for_people => {
                    return Err(Failure::usage(
                        "a document is no text: pass --out FILE; nothing was created",
                    ));
                }
                None => create(&request, cluster).await?,
            });
            new.notes.iter().for_each(|note| output.remark(note));
            if is_for_people {
                let name = format!("honeytoken {} for {}", new.created.id, new.created.place);
                if let Some(path) = out {
                    return output.write(&escape::one_line(&format!("{name} is in {}", path.display())));
                }
                output.remark(&format!("{name}, shown only once:"));
            }
            output.show(&new)
        }
        HoneytokenCommand::List => {
            let all = v1::ListHoneytokensRequest {};
            let list =
                cluster.call(Retry::Safe, async |mut client| client.list_honeytokens(all).await).await?;
            output.show(&Honeytokens::from(list))
        }
        HoneytokenCommand::Revoke { id } => {
            let change = Change::RevokeHoneytoken(v1::RevokeHoneytokenRequest { id });
            change::make(Retry::Safe, change, cluster, output).await
        }
    }
}

async fn create(
    request: &v1::CreateHoneytokenRequest,
    cluster: &mut Cluster,
) -> Result<v1::CreateHoneytokenResponse, Failure> {
    // A repeated request would leave a second honeytoken, which nobody has seen.
    cluster.call(Retry::Never, async |mut client| client.create_honeytoken(request.clone()).await).await
}

/// Makes the file before the honeytoken, so that a wrong path loses no secret. A failure leaves no file.
async fn create_in(
    path: &Path,
    request: &v1::CreateHoneytokenRequest,
    cluster: &mut Cluster,
) -> Result<v1::CreateHoneytokenResponse, Failure> {
    let shown = path.display();
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(path).map_err(|error| {
        Failure::usage(format!("cannot create {shown}: {error}; name a new file. Nothing was created"))
    })?;
    let written = create(request, cluster).await.and_then(|new| {
        let Err(error) = file.write_all(&new.content).and_then(|()| file.sync_all()) else { return Ok(new) };
        let id = new.created.unwrap_or_default().id;
        let text = format!("{shown}: {error}; the secret is lost: run `netguard honeytoken revoke {id}`");
        Err(Failure::Output(io::Error::other(text)))
    });
    written.inspect_err(|_| drop(fs::remove_file(path)))
}

impl View for NewHoneytoken {
    /// Returns only the content, so that it can be appended to a file.
    fn text(&self, _: u64) -> String {
        escape::lines(&self.text.as_deref().unwrap_or_default().replace("\r\n", "\n"))
    }
}

impl View for Honeytokens {
    fn text(&self, now: u64) -> String {
        if self.honeytokens.is_empty() {
            return "There is no honeytoken yet: `netguard honeytoken create --kind login --place HOST:PATH`"
                .to_owned();
        }
        let rows = self.honeytokens.iter().cloned().map(|it| {
            let used = if it.last_used_us == 0 { "never".to_owned() } else { ago(it.last_used_us, now) };
            [it.id, it.kind, it.place, ago(it.created_at_us, now), used, it.created_by]
        });
        table(["ID", "KIND", "PLACE", "CREATED", "LAST USE", "CREATED BY"], rows)
    }
}
