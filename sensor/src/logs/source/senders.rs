//! Tests with the programs that send logs: Debian's rsyslog, syslog-ng and logger, and Fluentd's client library.

use super::{
    forward,
    network::testing::{sink, texts},
    syslog,
};
use crate::logs::{ForwardListen, Line};
use netguard_testkit::requirements::can_run;
use std::{
    env, fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::process::{Child, Command};

const MESSAGE: &str = "Failed password for root from 192.0.2.7 port 40000 ssh2";

/// Returns where `scripts/setup/unpack.sh log-senders` puts the programs. If they are missing, the test is skipped, and
/// fails in CI.
fn senders() -> Option<PathBuf> {
    let senders = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tools/log-senders");
    let installed = senders.join("usr/sbin/syslog-ng").is_file();
    can_run(installed, "the programs are missing: run scripts/setup/unpack.sh log-senders")
        .then(|| senders.canonicalize().unwrap())
}

/// Returns the directory of the programs' libraries, whose name has the architecture.
fn libraries(senders: &Path) -> PathBuf {
    let mut entries = fs::read_dir(senders.join("usr/lib")).unwrap().map(|entry| entry.unwrap().path());
    entries.find(|path| path.to_string_lossy().ends_with("-linux-gnu")).unwrap()
}

/// Starts a server for syslog, and waits until its socket is there.
async fn start(senders: &Path, program: &str, arguments: &[&str], socket: &Path) -> Child {
    let (usual, of_syslog_ng) = (libraries(senders), senders.join("usr/lib/syslog-ng"));
    let child = Command::new(senders.join(program))
        .args(arguments)
        .env("LD_LIBRARY_PATH", env::join_paths([usual, of_syslog_ng]).unwrap())
        .kill_on_drop(true)
        .spawn();
    let mut child = child.unwrap();
    while !socket.exists() {
        assert_eq!(child.try_wait().unwrap(), None, "{program} ended");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    child
}

async fn logger(arguments: &[&str]) {
    let status =
        Command::new("logger").args(["-t", "sshd", "-i"]).args(arguments).arg(MESSAGE).status().await;
    assert!(status.unwrap().success());
}

fn assert_understood(line: &Line) {
    assert_eq!((&*line.text, &*line.program), (MESSAGE.as_bytes(), "sshd"));
    assert!(line.process.is_some());
}

#[tokio::test]
async fn rsyslog_syslog_ng_and_logger_are_understood() {
    let Some(senders) = senders() else { return };
    let (sink, mut lines, drain) = sink();
    let listen =
        |on: &str| syslog::listen(on.parse().unwrap(), None, &sink, &drain).unwrap().port().to_string();
    let (tcp, udp) = (listen("tcp://127.0.0.1:0"), listen("udp://127.0.0.1:0"));
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();

    let (socket, configuration, pid) = (path("rsyslog.sock"), path("rsyslog.conf"), path("rsyslog.pid"));
    let modules = libraries(&senders).join("rsyslog").display().to_string();
    let text = format!(
        "global(workDirectory=\"{}\")\nmodule(load=\"imuxsock\" SysSock.Use=\"off\")\n\
         input(type=\"imuxsock\" Socket=\"{socket}\")\n\
         *.* action(type=\"omfwd\" target=\"127.0.0.1\" port=\"{tcp}\" protocol=\"tcp\")\n",
        directory.path().display()
    );
    fs::write(&configuration, text).unwrap();
    let arguments = ["-n", "-i", &pid, "-f", &configuration, "-M", &modules];
    let _rsyslog = start(&senders, "usr/sbin/rsyslogd", &arguments, Path::new(&socket)).await;
    logger(&["-u", &socket]).await;
    assert_understood(&lines.recv().await.unwrap().lines[0]);

    let (socket, configuration) = (path("ng.sock"), path("ng.conf"));
    let text = format!(
        "@version: 3.38\nsource s_local {{ unix-dgram(\"{socket}\"); }};\n\
         destination d_netguard {{ syslog(\"127.0.0.1\" transport(\"tcp\") port({tcp})); }};\n\
         log {{ source(s_local); destination(d_netguard); }};\n"
    );
    fs::write(&configuration, text).unwrap();
    let version = fs::read_dir(senders.join("usr/lib/syslog-ng")).unwrap().map(|entry| entry.unwrap().path());
    let modules = version.filter(|path| path.is_dir()).map(|path| path.display().to_string()).next().unwrap();
    let files = [path("ng.persist"), path("ng.ctl"), path("ng.pid")];
    let [persist, control, pid] = files.each_ref().map(String::as_str);
    let arguments = [
        "-F",
        "--no-caps",
        "-f",
        &configuration,
        "-R",
        persist,
        "-c",
        control,
        "-p",
        pid,
        "--module-path",
        &modules,
    ];
    let _syslog_ng = start(&senders, "usr/sbin/syslog-ng", &arguments, Path::new(&socket)).await;
    logger(&["-u", &socket]).await;
    assert_understood(&lines.recv().await.unwrap().lines[0]);

    for options in [["-n", "127.0.0.1", "-T", "-P", &tcp], ["-n", "127.0.0.1", "-d", "-P", &udp]] {
        logger(&options).await;
        assert_understood(&lines.recv().await.unwrap().lines[0]);
    }
    drain.start();
}

#[tokio::test]
async fn the_client_library_of_fluentd_is_understood() {
    let Some(senders) = senders() else { return };
    let (sink, mut lines, drain) = sink();
    let address: SocketAddr = "127.0.0.1:0".parse().unwrap();
    let on = ForwardListen { is_tls: false, address };
    let port = forward::listen(on, None, None, &sink, &drain).unwrap().port();
    let script = format!(
        "from fluent import sender\n\
         client = sender.FluentSender('nginx.access', host='127.0.0.1', port={port}, nanosecond_precision=True)\n\
         assert client.emit(None, {{'log': 'one'}}) and client.emit_with_time(None, 1800000000, {{'message': 'two'}})\n\
         client.close()\n"
    );
    // The library is built for Debian's own Python.
    let status = Command::new("/usr/bin/python3")
        .args(["-c", &script])
        .env("PYTHONPATH", senders.join("usr/lib/python3/dist-packages"))
        .status()
        .await;
    assert!(status.unwrap().success());
    assert_eq!(texts(&mut lines, 2).await, ["one", "two"]);
    drain.start();
}
