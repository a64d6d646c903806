//! Writes files and reads them back.

use super::*;
use crate::{
    engine::send,
    event::RelayEvent,
    format::{row::COLUMNS, samples},
    testing::{Request, Response, Server, write_secret},
};
use ::parquet::{
    file::{reader::FileReader as _, serialized_reader::SerializedFileReader},
    record::Field,
};
use serde_json::json;
use std::{collections::BTreeMap, fs, fs::File};

type Row = BTreeMap<String, Field>;

fn to(path: &Path) -> ParquetConfig {
    ParquetConfig { path: path.display().to_string(), ..ParquetConfig::default() }
}

/// Returns an event with a number in its id, on a day of January 2026.
fn event(number: u64, day: u64) -> Arc<RelayEvent> {
    let json = json!({
        "timestamp": format!("2026-01-{day:02}T12:00:00.000000+0000"), "event_type": "decision", "src_ip": "192.0.2.7",
        "netguard": { "verb": "block", "target": "192.0.2.7", "kinds": ["port_scan", "web_scan"], "sensors": [], "score": 80 },
    });
    let (cursor, id) = (number.to_string(), format!("{number}.1"));
    Arc::new(netguard_proto::v1::Event { cursor, id, json: json.to_string(), ..Default::default() }.into())
}

async fn write(config: &ParquetConfig, events: &[Arc<RelayEvent>]) -> Box<dyn Sink> {
    let mut sink = config.connect().unwrap();
    let outcomes = send(sink.as_mut(), config.format().as_ref(), events).await;
    assert_eq!(outcomes, vec![Outcome::Held; events.len()]);
    sink
}

/// Returns the names of all files below a directory.
fn names(directory: &Path) -> Vec<String> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap().to_owned();
        if path.is_dir() {
            names.extend(self::names(&path).into_iter().map(|inner| format!("{name}/{inner}")));
        } else {
            names.push(name);
        }
    }
    names.sort_unstable();
    names
}

fn rows(path: &Path) -> Vec<Row> {
    let reader = SerializedFileReader::new(File::open(path).unwrap()).unwrap();
    reader.get_row_iter(None).unwrap().map(|row| row.unwrap().into_columns().into_iter().collect()).collect()
}

#[tokio::test]
async fn each_day_has_a_file_with_the_ids_of_its_first_and_last_event() {
    let directory = tempfile::tempdir().unwrap();
    let config = to(directory.path());
    let mut sink = write(&config, &[event(41, 1), event(42, 1), event(43, 2)]).await;
    assert!(names(directory.path()).iter().all(|name| name.ends_with(".unfinished")), "not readable yet");
    assert!(sink.flush_at().is_some());
    assert_eq!(sink.flush().await, Ok(3));
    assert_eq!(sink.flush_at(), None);
    let expected = ["events/date=2026-01-01/41.1-42.1.parquet", "events/date=2026-01-02/43.1-43.1.parquet"];
    assert_eq!(names(directory.path()), expected);
    let first = rows(&directory.path().join(expected[0])).remove(0);
    assert_eq!(first.len(), COLUMNS.len());
    assert_eq!(first["id"], Field::Str("41.1".into()));
    assert_eq!(first["at"], Field::TimestampMicros(1_767_268_800_000_000));
    assert_eq!(first["score"], Field::Long(80));
    assert_eq!(first["log_index"], Field::Null);
    assert_eq!(first["kinds"].to_string(), r#"["port_scan", "web_scan"]"#);
    assert_eq!(first["sensors"].to_string(), "[]");
}

#[tokio::test]
async fn every_event_has_a_row_with_its_text() {
    let directory = tempfile::tempdir().unwrap();
    let config = to(directory.path());
    let events: Vec<_> = samples::with_text("=cmd|' /C calc'!A0").into_iter().map(Arc::new).collect();
    // One file for each day, and all days are open here.
    write(&config, &events).await.flush().await.unwrap();
    let files = names(directory.path());
    let written: usize = files.iter().map(|file| rows(&directory.path().join(file)).len()).sum();
    assert_eq!(written, events.len());
}

#[tokio::test]
async fn events_that_are_written_again_replace_their_file() {
    let directory = tempfile::tempdir().unwrap();
    let config = to(directory.path());
    let events: Vec<_> = (41..46).map(|number| event(number, 1)).collect();
    write(&config, &events[..3]).await.flush().await.unwrap();
    assert_eq!(names(directory.path()), ["events/date=2026-01-01/41.1-43.1.parquet"]);
    // The relay was killed before it reported these events, so the next one reads them again.
    write(&config, &events).await.flush().await.unwrap();
    assert_eq!(names(directory.path()), ["events/date=2026-01-01/41.1-45.1.parquet"]);
    // The new selection of types lacks an event in the middle.
    let fewer = [events[0].clone(), events[4].clone()];
    write(&config, &fewer).await.flush().await.unwrap();
    write(&config, &[events[0].clone()]).await.flush().await.unwrap();
    let all = ["events/date=2026-01-01/41.1-41.1.parquet", "events/date=2026-01-01/41.1-45.1.parquet"];
    assert_eq!(names(directory.path()), all);
    assert_eq!(rows(&directory.path().join(all[1])).len(), 5);
}

#[tokio::test]
async fn files_of_a_killed_relay_are_removed() {
    let directory = tempfile::tempdir().unwrap();
    let config = to(directory.path());
    let day = directory.path().join("events/date=2026-01-01");
    fs::create_dir_all(&day).unwrap();
    fs::write(day.join(".40.1.unfinished"), "PAR1").unwrap();
    let sink = write(&config, &[event(41, 1)]).await;
    assert_eq!(names(directory.path()), ["events/date=2026-01-01/.41.1.unfinished"]);
    drop(sink);
    assert!(names(directory.path()).is_empty(), "an abandoned file is removed");
}

#[tokio::test]
async fn a_test_leaves_the_open_files_of_the_output() {
    let directory = tempfile::tempdir().unwrap();
    let config = to(directory.path());
    let mut output = write(&config, &[event(41, 1)]).await;
    write(&config, &[event(7, 1)]).await.flush().await.unwrap();
    output.flush().await.unwrap();
    let both = ["events/date=2026-01-01/41.1-41.1.parquet", "events/date=2026-01-01/7.1-7.1.parquet"];
    assert_eq!(names(directory.path()), both);
}

#[tokio::test]
async fn after_an_error_the_events_are_read_again() {
    let directory = tempfile::tempdir().unwrap();
    let config = to(directory.path());
    let mut sink = write(&config, &[event(41, 1)]).await;
    fs::remove_dir_all(directory.path().join("events")).unwrap();
    assert!(matches!(sink.flush().await, Err(Outcome::Retry { why, .. }) if why.contains("cannot write")));
    // A person has to remove a file that has the name of the directory.
    fs::write(directory.path().join("events"), "").unwrap();
    let mut sink = config.connect().unwrap();
    let outcomes = send(sink.as_mut(), config.format().as_ref(), &[event(41, 1)]).await;
    assert!(matches!(&outcomes[0], Outcome::Pause(_)), "{outcomes:?}");
    assert_eq!(sink.flush_at(), None, "nothing was lost");
}

/// Answers as S3 does to an upload in parts.
fn bucket(request: &Request) -> Option<Response> {
    let answer = |name: &str, inner: &str| {
        format!(
            "<?xml version=\"1.0\"?><{name} xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">{inner}</{name}>"
        )
    };
    Some(if request.line.ends_with("?uploads") || request.line.ends_with("?uploads=") {
        let inner = "<Bucket>lake</Bucket><Key>x</Key><UploadId>u1</UploadId>";
        Response(200, "", answer("InitiateMultipartUploadResult", inner))
    } else if request.line.starts_with("PUT") {
        Response(200, "etag: \"part\"\r\n", String::new())
    } else {
        Response(200, "", answer("CompleteMultipartUploadResult", "<ETag>\"whole\"</ETag>"))
    })
}

#[tokio::test]
async fn a_bucket_gets_complete_files() {
    let directory = tempfile::tempdir().unwrap();
    let server = Server::start(bucket).await;
    let config = ParquetConfig {
        path: "s3://lake/security".to_owned(),
        endpoint: Some(server.url("")),
        access_key_id: Some("netguard".to_owned()),
        secret_key_file: Some(write_secret(directory.path(), "key", "s3cret")),
        ..ParquetConfig::default()
    };
    config.validate().unwrap();
    let mut sink = write(&config, &[event(41, 1), event(42, 1)]).await;
    assert!(server.received().is_empty());
    sink.flush().await.unwrap();
    let requests = server.received();
    let uploaded = requests.iter().find(|request| request.line.starts_with("PUT")).unwrap();
    assert!(uploaded.line.contains("/lake/security/events/date"), "{}", uploaded.line);
    assert!(uploaded.body.starts_with(b"PAR1") && uploaded.body.ends_with(b"PAR1"));
}

#[tokio::test]
async fn a_key_that_may_not_write_to_the_bucket_pauses_the_output() {
    let directory = tempfile::tempdir().unwrap();
    let server = Server::start(|_| Some(Response::status(403))).await;
    let config = ParquetConfig {
        path: "s3://lake".to_owned(),
        endpoint: Some(server.url("")),
        access_key_id: Some("netguard".to_owned()),
        secret_key_file: Some(write_secret(directory.path(), "key", "s3cret")),
        ..ParquetConfig::default()
    };
    let mut sink = write(&config, &[event(41, 1)]).await;
    let flushed = sink.flush().await;
    assert!(matches!(&flushed, Err(Outcome::Pause(why)) if !why.contains("s3cret")), "{flushed:?}");
}

#[tokio::test]
async fn a_long_answer_of_a_bucket_is_not_read_to_its_end() {
    let directory = tempfile::tempdir().unwrap();
    let server = Server::start(|_| Some(Response(200, "", "x".repeat(9 << 20)))).await;
    let config = ParquetConfig {
        path: "s3://lake".to_owned(),
        endpoint: Some(server.url("")),
        access_key_id: Some("netguard".to_owned()),
        secret_key_file: Some(write_secret(directory.path(), "key", "s3cret")),
        ..ParquetConfig::default()
    };
    let flushed = write(&config, &[event(41, 1)]).await.flush().await;
    assert!(matches!(&flushed, Err(Outcome::Retry { why, .. }) if why.contains("too long")), "{flushed:?}");
}

#[test]
fn a_place_is_required_and_a_bucket_needs_a_key() {
    let problem = |config: ParquetConfig| format!("{:#}", config.validate().unwrap_err());
    let with = |path: &str| ParquetConfig { path: path.to_owned(), ..ParquetConfig::default() };
    assert!(problem(with("")).contains("`path` is missing"));
    assert!(problem(with("data/events")).contains("s3://"));
    assert!(problem(with("s3://lake")).contains("use_role"));
    assert!(with("/srv/netguard").validate().is_ok());
}

#[tokio::test]
async fn installations_that_share_a_directory_keep_their_files() {
    let directory = tempfile::tempdir().unwrap();
    let config = to(directory.path());
    for installation in samples::INSTALLATIONS.into_iter().chain(samples::INSTALLATIONS) {
        let event = Arc::into_inner(event(41, 1)).unwrap().of_installation(&installation.into());
        write(&config, &[Arc::new(event)]).await.flush().await.unwrap();
    }
    let expected = samples::INSTALLATIONS.map(|id| format!("events/date=2026-01-01/{id}.41.1-41.1.parquet"));
    assert_eq!(names(directory.path()), expected);
}

/// The server follows Hadoop's "WebHDFS REST API". It fails after its first rename, as a name node that dies.
#[tokio::test]
async fn a_file_in_hdfs_whose_rename_was_not_confirmed_is_replaced_by_the_longer_one() {
    let files = Arc::new(std::sync::Mutex::new(BTreeMap::from([("39.1-40.1.parquet".to_owned(), 9)])));
    let stored = Arc::clone(&files);
    let server = Server::start(move |request| {
        let mut url =
            Url::parse(&format!("http://{}{}", request.header("host"), request.line.split(' ').nth(1)?))
                .ok()?;
        let query: BTreeMap<_, _> = url.query_pairs().into_owned().collect();
        let (name, mut files) = (url.path().rsplit('/').next()?.to_owned(), stored.lock().unwrap());
        url.set_query(None);
        let answer = match query.get("op").map(String::as_str) {
            Some("CREATE") => json!({ "Location": url.as_str() }),
            None => json!(files.insert(name, request.body.len())),
            Some("LISTSTATUS") => {
                let all: Vec<_> = files
                    .iter()
                    .map(|(name, length)| json!({ "pathSuffix": name, "length": length }))
                    .collect();
                json!({ "FileStatuses": { "FileStatus": all } })
            }
            Some("RENAME") => {
                let length = files.remove(&name)?;
                files.insert(query["destination"].rsplit('/').next()?.to_owned(), length);
                if files.len() == 2 {
                    return Some(Response::status(503));
                }
                json!({ "boolean": true })
            }
            _ => json!({ "boolean": files.remove(&name).is_some() }),
        };
        Some(Response(200, "", answer.to_string()))
    })
    .await;
    let (config, events) =
        (to(Path::new(&format!("webhdfs://{}/lake", server.address))), [41, 42, 43].map(|id| event(id, 1)));
    assert!(matches!(write(&config, &events[..2]).await.flush().await, Err(Outcome::Retry { .. })));
    assert_eq!(write(&config, &events).await.flush().await, Ok(3));
    assert_eq!(Vec::from_iter(files.lock().unwrap().keys()), ["39.1-40.1.parquet", "41.1-43.1.parquet"]);
}
