//! `feeds`: lists of what others know to be bad.

mod view;

pub(super) use view::listings_table;

use super::{
    content::{UPLOAD_TIMEOUT, pieces},
    preview,
    request::new_request_id,
};
use crate::{
    Failure,
    args::{FeedCommand, FeedName, FeedOptions, FeedTest},
    cluster::{Client, Cluster, Retry},
    moment,
    output::Output,
};
use netguard_client::progress::Progress;
use netguard_core::{feed::FeedSettings, time::Timestamp};
use netguard_intel::{CATALOGUE, Guard, MAX_FEED_BYTES, NamedSet, read_feed, why_held};
use netguard_proto::{
    json::{FeedSummary, Feeds, WriteResult},
    v1::{self, FeedChange, preview_request::Change, upload_feed_request::Of},
};
use std::{iter::once, path::Path, sync::Arc};

/// The largest file that fits into the request of a preview.
pub(super) const MAX_PREVIEWED: usize = 3 << 20;

pub(super) async fn execute(
    command: Option<FeedCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let change = match command.unwrap_or(FeedCommand::List) {
        FeedCommand::List => return output.show(&list(String::new(), cluster).await?),
        FeedCommand::Show(FeedName { name }) => {
            return list(name, cluster).await?.feeds.iter().try_for_each(|feed| output.show(feed));
        }
        FeedCommand::Catalogue => return show_catalogue(output),
        FeedCommand::Test(test) => return test_feed(&test, output),
        FeedCommand::Add { name, source, options } => set_feed(name, true, source, options)?,
        FeedCommand::Set { name, source, options } => set_feed(name, false, source, options)?,
        FeedCommand::Refresh { name } => FeedChange::Refresh.of(name.unwrap_or_default()),
        FeedCommand::Enable(FeedName { name }) => FeedChange::Enable.of(name),
        FeedCommand::Disable(FeedName { name }) => FeedChange::Disable.of(name),
        FeedCommand::Accept(FeedName { name }) => FeedChange::Accept.of(name),
        FeedCommand::Remove(FeedName { name }) => FeedChange::Remove.of(name),
    };
    let written = match change {
        Change::SetFeed(request) if request.file().len() > MAX_PREVIEWED && output.is_preview => {
            return Err(Failure::usage(
                "a preview takes files of up to 3 MiB: add it with --action alert, then preview `feeds set`",
            ));
        }
        change if output.is_preview => return preview::show(change, cluster, output).await,
        Change::SetFeed(request) if request.file.is_some() => upload(request, cluster).await?,
        change => {
            let id = new_request_id()?;
            cluster.call(Retry::Safe, |client| change.clone().send(client, &id)).await?.into()
        }
    };
    output.show(&WriteResult::from(written))
}

pub(crate) fn show_catalogue(output: &mut Output<'_>) -> Result<(), Failure> {
    output.show(&view::Catalogue { feeds: CATALOGUE })
}

/// Reads a file as a coordinator would, except that it does not know the fleet's own addresses.
pub(crate) fn test_feed(
    FeedTest { file, action, reading }: &FeedTest,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let (format, allow_reserved) =
        (reading.format.unwrap_or_default(), reading.allow_reserved.unwrap_or(false));
    let settings = FeedSettings {
        format,
        allow_reserved,
        action: action.unwrap_or_default(),
        column: reading.column.clone(),
        ..FeedSettings::default()
    };
    let (guard, now) = (Guard::default(), Timestamp::from_micros(moment::now()));
    let read = read_feed(&read_file(file)?, &settings, &guard, now);
    let read = read.map_err(|error| Failure::Refused(format!("{}: {error}", file.display())))?;
    let held_because = why_held(None, &read);
    let set = NamedSet { feed: String::new(), version: 0, set: read.set.into() };
    let able_to_alert = if read.is_list { 0 } else { set.strength(now).able_to_alert };
    output.show(&view::Tested {
        summary: FeedSummary::from(v1::FeedSummary::from(read.summary)),
        able_to_alert,
        held_because,
    })
}

async fn list(name: String, cluster: &mut Cluster) -> Result<Feeds, Failure> {
    let request = v1::ListFeedsRequest { name };
    Ok(cluster.call(Retry::Safe, async |mut client| client.list_feeds(request.clone()).await).await?.into())
}

fn set_feed(
    name: String,
    add: bool,
    source: Option<String>,
    options: FeedOptions,
) -> Result<Change, Failure> {
    let (mut settings, mut file) = (v1::FeedSettings::from(options), None);
    match source {
        Some(url) if url.contains("://") => settings.urls.push(url),
        Some(path) => file = Some(read_file(Path::new(&path))?),
        None if name.contains('/') => {
            return Err(Failure::usage("the name comes first: feeds add NAME URL|FILE"));
        }
        None => {}
    }
    Ok(Change::SetFeed(v1::SetFeedRequest { name, add, settings: Some(settings), file, complete: false }))
}

fn read_file(file: &Path) -> Result<Vec<u8>, Failure> {
    let bytes = super::import::read_up_to(file, MAX_FEED_BYTES)?;
    if bytes.len() > MAX_FEED_BYTES {
        return Err(Failure::Refused(format!(
            "{}: a list has at most {} MiB",
            file.display(),
            MAX_FEED_BYTES >> 20
        )));
    }
    Ok(bytes)
}

async fn upload(mut header: v1::SetFeedRequest, cluster: &mut Cluster) -> Result<v1::WriteResponse, Failure> {
    let file: Arc<[u8]> = header.file.take().unwrap_or_default().into();
    // The same file again is no new version.
    let send = async |mut client: Client| {
        client.upload_feed(tokio_stream::iter(messages(header.clone(), file.clone()))).await
    };
    Progress::during("uploading and checking", cluster.call_within(UPLOAD_TIMEOUT, Retry::Safe, send)).await
}

fn messages(
    header: v1::SetFeedRequest,
    file: Arc<[u8]>,
) -> impl Iterator<Item = v1::UploadFeedRequest> + Send {
    let data = pieces(file).chain([Vec::new()]).map(Of::Data);
    once(Of::Header(header)).chain(data).map(|of| v1::UploadFeedRequest { of: Some(of) })
}
