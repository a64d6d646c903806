//! `netguard-sensor logs serve`: opens closed logs for the sensor.
//!
//! Invariants: it changes no file and reads no line; it passes on only regular files that are open for reading, and
//! never a directory, from which the sensor could reach others.

use super::{
    request::{Action, Answer, MAX_NAMES, Request},
    served::ServedLogs,
};
use anyhow::Context as _;
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    fs::{FileType, fstat, inotify},
    io::retry_on_intr,
};
use std::{
    fs::{self, File},
    io::{self, ErrorKind, stdin},
    os::{
        fd::{AsFd as _, AsRawFd as _, OwnedFd},
        unix::net::{UnixListener, UnixStream},
    },
};

/// The time without a request after which the opener ends. systemd starts it again for the next one.
const IDLE: Timespec = Timespec { tv_sec: 300, tv_nsec: 0 };

/// Answers the requests of the sensor, one at a time.
#[derive(Debug)]
pub(crate) struct Opener {
    logs: ServedLogs,
}

impl Opener {
    /// Serves the listening socket that is the standard input, until it is idle.
    ///
    /// Errors: the standard input is no such socket.
    pub(crate) fn run() -> anyhow::Result<()> {
        let listener = UnixListener::from(stdin().as_fd().try_clone_to_owned()?);
        listener.local_addr().context("this command is started by netguard-log-access.socket")?;
        let opener = Self { logs: ServedLogs::of_host() };
        while retry_on_intr(|| poll(&mut [PollFd::new(&listener, PollFlags::IN)], Some(&IDLE)))? > 0 {
            let (stream, _) = listener.accept().context("cannot accept a request")?;
            // The sensor reports a log for which it got no answer.
            let _ = opener.serve(&stream);
        }
        Ok(())
    }

    fn serve(&self, stream: &UnixStream) -> io::Result<()> {
        let (request, inotify) = Request::receive(stream)?;
        Answer::send(self.answer(&request, inotify), stream)
    }

    fn answer(&self, request: &Request, inotify: Option<OwnedFd>) -> io::Result<Answer> {
        let found = self.logs.find(&request.path)?;
        // Unlike the path of the request, this one cannot lead to another file meanwhile.
        let path = format!("/proc/self/fd/{}", found.as_raw_fd());
        let mut answer = Answer::default();
        match (request.action, FileType::from_raw_mode(fstat(&found)?.st_mode), inotify) {
            (Action::Open, FileType::RegularFile, _) => answer.file = Some(File::open(path)?.into()),
            (Action::List, FileType::Directory, _) => {
                for entry in fs::read_dir(path)?.flatten().take(MAX_NAMES) {
                    answer.add_name(&entry.file_name(), entry.file_type().is_ok_and(|kind| kind.is_dir()));
                }
            }
            (Action::Watch(changes), FileType::Directory, Some(inotify)) => {
                inotify::add_watch(inotify, path, changes)?;
            }
            _ => return Err(ErrorKind::PermissionDenied.into()),
        }
        Ok(answer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::log_access::Entry;
    use rustix::fs::{
        CWD, Mode,
        inotify::{CreateFlags, WatchFlags},
        mknodat,
    };
    use std::{
        io::Write as _,
        os::{fd::BorrowedFd, unix::fs::symlink},
        path::Path,
        thread,
    };
    use tempfile::TempDir;

    /// Returns a directory for `/var`, with a log of Caddy and two other files.
    fn host() -> TempDir {
        let host = tempfile::tempdir().unwrap();
        fs::create_dir_all(host.path().join("log/caddy/old")).unwrap();
        for name in ["log/caddy/shop.log", "log/btmp", "key"] {
            fs::write(host.path().join(name), name).unwrap();
        }
        host
    }

    fn request(
        host: &TempDir,
        action: Action,
        path: &str,
        inotify: Option<BorrowedFd<'_>>,
    ) -> io::Result<Answer> {
        let opener = Opener { logs: ServedLogs::below(&host.path().join("log")) };
        let (ours, theirs) = UnixStream::pair().unwrap();
        thread::scope(|scope| {
            scope.spawn(move || opener.serve(&theirs));
            Request { action, path: path.into() }.send(&ours, inotify)
        })
    }

    #[test]
    fn a_log_is_opened_only_for_reading_also_through_a_link_beside_it() {
        let host = host();
        symlink("shop.log", host.path().join("log/caddy/current.log")).unwrap();
        for path in ["caddy/shop.log", "caddy/current.log"] {
            let mut file = request(&host, Action::Open, path, None).unwrap().into_file().unwrap();
            assert!(file.write_all(b"line").is_err());
            assert_eq!(io::read_to_string(file).unwrap(), "log/caddy/shop.log");
        }
        assert_eq!(
            request(&host, Action::Open, "caddy/new.log", None).unwrap_err().kind(),
            ErrorKind::NotFound
        );
    }

    #[test]
    fn a_directory_is_listed_and_watched() {
        let host = host();
        let mut entries = request(&host, Action::List, "caddy", None).unwrap().into_entries(Path::new("/c"));
        entries.sort_by_key(|entry| entry.path.clone());
        let expected = [("/c/old", true), ("/c/shop.log", false)];
        assert_eq!(entries, expected.map(|(path, is_directory)| Entry { path: path.into(), is_directory }));

        let watches = inotify::init(CreateFlags::NONBLOCK).unwrap();
        request(&host, Action::Watch(WatchFlags::CREATE), "caddy", Some(watches.as_fd())).unwrap();
        let has_event = || rustix::io::read(&watches, &mut [0; 256]).is_ok();
        assert!(!has_event());
        fs::write(host.path().join("log/caddy/new.log"), "").unwrap();
        assert!(has_event());
    }

    #[test]
    fn nothing_but_the_logs_of_services_is_served() {
        let host = host();
        let (caddy, key) = (host.path().join("log/caddy"), host.path().join("key"));
        symlink(&key, caddy.join("key.log")).unwrap();
        symlink("../btmp", caddy.join("btmp.log")).unwrap();
        symlink(host.path(), caddy.join("outside")).unwrap();
        mknodat(CWD, caddy.join("fifo.log"), FileType::Fifo, Mode::RWXU, 0).unwrap();
        let others = ["", "btmp", "../key", "caddy/../btmp", key.to_str().unwrap(), "caddy/fifo.log"];
        let links = ["caddy/key.log", "caddy/btmp.log", "caddy/outside", "caddy/outside/key"];
        for path in others.into_iter().chain(links) {
            for action in [Action::Open, Action::List] {
                let refusal = request(&host, action, path, None).unwrap_err();
                assert_eq!(refusal.kind(), ErrorKind::PermissionDenied, "{path}");
            }
        }
        assert!(request(&host, Action::Open, "caddy", None).is_err());
        assert!(request(&host, Action::Open, &"caddy/".repeat(1_000), None).is_err());
    }
}
