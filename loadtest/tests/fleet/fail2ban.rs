//! Tests fail2ban with the action of contrib/fail2ban: a ban creates a decision, and an unban lifts it.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::coordinators::{Coordinators, TIMEOUT, admin_program};
use netguard_lab::fleet::admin_client::AdminClient;
use netguard_proto::v1;
use netguard_testkit::{requirements::has_root, waiting::Wait};
use std::{
    fmt::Write as _,
    fs,
    io::Write as _,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

const BANNED_ADDRESS: &str = "203.0.113.77";

fn contrib(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../contrib/fail2ban").join(path)
}

/// A fail2ban server with its own socket, database, configuration and log.
struct Fail2ban {
    dir: PathBuf,
    server: Child,
}

impl Fail2ban {
    /// Starts the server with these jails. With `is_isolated` it runs in a new network namespace, so that its
    /// actions do not affect the machine.
    fn start(dir: &Path, jails: &str, is_isolated: bool) -> Self {
        let conf = dir.join("conf");
        for sub in ["action.d", "filter.d"] {
            fs::create_dir_all(conf.join(sub)).unwrap();
        }
        fs::copy(contrib("action.d/netguard.conf"), conf.join("action.d/netguard.conf")).unwrap();
        for action in ["iptables.conf", "iptables-allports.conf"] {
            fs::copy(Path::new("/etc/fail2ban/action.d").join(action), conf.join("action.d").join(action))
                .unwrap();
        }
        let file = |name: &str, text: String| fs::write(conf.join(name), text).unwrap();
        let path = |name: &str| dir.join(name).display().to_string();
        file(
            "fail2ban.conf",
            format!(
                "[Definition]\nloglevel = DEBUG\nlogtarget = {}\nsyslogsocket = auto\nsocket = {}\npidfile = {}\n\
                 dbfile = None\ndbpurgeage = 1d\n[Thread]\nstacksize = 0\n",
                path("f2b.log"),
                path("f2b.sock"),
                path("f2b.pid")
            ),
        );
        file(
            "filter.d/lab.conf",
            "[Definition]\nfailregex = ^\\s*login failed from <HOST>$\ndatepattern = ^EPOCH\n".to_owned(),
        );
        file("jail.conf", jails.to_owned());
        fs::write(dir.join("service.log"), "").unwrap();
        let namespace: &[&str] = if is_isolated { &["unshare", "--net"] } else { &[] };
        let server = Command::new("setpriv")
            .args(["--pdeathsig", "KILL"])
            .args(namespace)
            .args(["fail2ban-server", "-f"])
            .args(Self::directory_arguments(dir))
            .arg("start")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        let server = Self { dir: dir.to_owned(), server };
        server.wait_until("it answers", |server| server.run_client(&["ping"]));
        server
    }

    /// Returns the firewall rules of the namespace in which its actions run.
    fn rules(&self) -> String {
        let pid = self.server.id().to_string();
        let mut rules = String::new();
        for save in ["iptables-save", "ip6tables-save"] {
            let saved = Command::new("nsenter").args(["-t", &pid, "-n", save]).output().unwrap();
            rules.push_str(&String::from_utf8_lossy(&saved.stdout));
        }
        rules
    }

    fn directory_arguments(dir: &Path) -> Vec<String> {
        let path = |name: &str| dir.join(name).display().to_string();
        vec!["-c".into(), path("conf"), "-s".into(), path("f2b.sock"), "-p".into(), path("f2b.pid")]
    }

    fn run_client(&self, line: &[&str]) -> bool {
        self.query_client(line).0
    }

    fn query_client(&self, line: &[&str]) -> (bool, String) {
        let output = Command::new("fail2ban-client")
            .args(Self::directory_arguments(&self.dir))
            .args(line)
            .output()
            .unwrap();
        (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    fn wait_until(&self, condition: &str, is_true: impl Fn(&Self) -> bool) {
        let deadline = Instant::now() + TIMEOUT;
        while !is_true(self) {
            let log = fs::read_to_string(self.dir.join("f2b.log")).unwrap_or_default();
            assert!(Instant::now() < deadline, "gave up after {TIMEOUT:?} waiting until {condition}\n{log}");
            std::thread::park_timeout(Duration::from_millis(100));
        }
    }
}

impl Drop for Fail2ban {
    fn drop(&mut self) {
        self.run_client(&["stop"]);
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

async fn wait_for_decisions(admin: &AdminClient, fail2ban: &Fail2ban, count: usize) -> Vec<v1::Decision> {
    let wait = Wait::at_most(TIMEOUT);
    loop {
        let decisions = admin.decisions().await.unwrap();
        if decisions.len() == count {
            return decisions;
        }
        let log = fs::read_to_string(fail2ban.dir.join("f2b.log")).unwrap_or_default();
        assert!(wait.pause().await, "not {count} but {decisions:?}\n{log}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ban_of_fail2ban_creates_a_decision_and_an_unban_lifts_it() {
    let coordinators = Coordinators::start(1).await;
    let (dir, admin_client) = (coordinators.dir.path(), &coordinators.admin_client);
    let admin_command = format!(
        "{} --server {} --identity {}",
        admin_program().display(),
        coordinators.addresses[0],
        coordinators.owner().display()
    );
    let jail = format!(
        "[DEFAULT]\nusedns = no\nignoreself = false\nbackend = polling\n[lab]\nenabled = true\nfilter = lab\nlogpath = {}\n\
         maxretry = 3\nfindtime = 1h\nbantime = 1h\naction = netguard[netguard=\"{admin_command}\", host=web-1]\n",
        dir.join("service.log").display()
    );
    let fail2ban = tokio::task::block_in_place(|| Fail2ban::start(dir, &jail, false));

    let now = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let mut lines = String::new();
    // The second and third source are not addresses. Neither the shell nor NetGuard may interpret them.
    for source in [BANNED_ADDRESS, "$(touch pwned)", "203.0.113.1;reboot"] {
        for _ in 0..4 {
            writeln!(lines, "{now} login failed from {source}").unwrap();
        }
    }
    let mut log = fs::File::options().append(true).open(dir.join("service.log")).unwrap();
    log.write_all(lines.as_bytes()).unwrap();
    let created = wait_for_decisions(admin_client, &fail2ban, 1).await;
    assert_eq!(
        (created[0].reason.as_str(), created[0].origin()),
        ("fail2ban lab on web-1", v1::Origin::Import)
    );
    assert_eq!(created[0].kinds, ["brute_force"]);
    assert_eq!(created[0].expires_at - created[0].created_at, 3_600_000_000);
    assert!(admin_client.explain(BANNED_ADDRESS).await.unwrap().decisions[0].active);

    // An unban must not lift a decision about the surrounding network that was made by someone else.
    let manual_block =
        v1::BlockRequest { prefix: "203.0.113.0/24".into(), reason: "by hand".into(), ..Default::default() };
    admin_client.block(&manual_block).await.unwrap();
    assert!(tokio::task::block_in_place(|| fail2ban.run_client(&["set", "lab", "unbanip", BANNED_ADDRESS])));
    let remaining = wait_for_decisions(admin_client, &fail2ban, 1).await;
    assert_eq!(remaining[0].reason, "by hand");

    // A ban that an admin of fail2ban makes by hand creates a decision too.
    assert!(tokio::task::block_in_place(|| fail2ban.run_client(&["set", "lab", "banip", "203.0.113.78"])));
    wait_for_decisions(admin_client, &fail2ban, 2).await;
    drop(fail2ban);
    coordinators.stop().await;
}

/// Two hosts with the same jail. One bans permanently, the other for longer than the policy permits.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unban_keeps_the_bans_of_other_hosts_and_a_permanent_ban_lasts_for_the_maximum_time() {
    let coordinators = Coordinators::start(1).await;
    let admin_client = &coordinators.admin_client;
    let admin = format!(
        "{} --server {} --identity {}",
        admin_program().display(),
        coordinators.addresses[0],
        coordinators.owner().display()
    );
    let host = |name: &str, bantime: &str| {
        let dir = coordinators.dir.path().join(name);
        fs::create_dir(&dir).unwrap();
        let jail = format!(
            "[DEFAULT]\nusedns = no\nignoreself = false\nbackend = polling\n[lab]\nenabled = true\nfilter = lab\n\
             logpath = {}\nbantime = {bantime}\naction = netguard[netguard=\"{admin}\", host={name}]\n",
            dir.join("service.log").display()
        );
        tokio::task::block_in_place(|| Fail2ban::start(&dir, &jail, false))
    };
    let (one, two) = (host("web-1", "-1"), host("web-2", "52w"));
    let set = |fail2ban: &Fail2ban, command: &str| {
        assert!(
            tokio::task::block_in_place(|| fail2ban.run_client(&["set", "lab", command, BANNED_ADDRESS])),
            "{command}"
        );
    };
    let import = |reason: &str| {
        let mut import = coordinators.admin_command();
        import.args(["import", "-", "--duration", "1h", "--reason", reason]).stdin(Stdio::piped());
        let mut import = import.spawn().unwrap();
        import.stdin.take().unwrap().write_all(BANNED_ADDRESS.as_bytes()).unwrap();
        assert!(tokio::task::block_in_place(|| import.wait()).unwrap().success());
    };

    set(&one, "banip");
    let banned = wait_for_decisions(admin_client, &one, 1).await;
    assert_eq!(
        banned[0].expires_at - banned[0].created_at,
        30 * 86_400_000_000,
        "max_ttl_seconds of the policy"
    );
    set(&two, "banip");
    let both = wait_for_claims(admin_client, &two, 2).await;
    assert!(both.expires_at - both.created_at >= 30 * 86_400_000_000);
    import("daily list");
    wait_for_claims(admin_client, &one, 3).await;

    set(&one, "unbanip");
    wait_for_claims(admin_client, &one, 2).await;
    set(&two, "unbanip");
    let listed = wait_for_claims(admin_client, &two, 0).await;
    assert_eq!(listed.reason, "daily list");

    // A ban from an older version of the action, whose reason did not contain the host.
    set(&one, "banip");
    wait_for_claims(admin_client, &one, 2).await;
    import("fail2ban lab");
    let mut release = coordinators.admin_command();
    release.args(["unblock", BANNED_ADDRESS, "--only", "fail2ban lab on web-1"]);
    assert!(tokio::task::block_in_place(|| release.status()).unwrap().success());
    wait_for_claims(admin_client, &one, 2).await;
    set(&one, "unbanip");
    let listed = wait_for_claims(admin_client, &one, 0).await;
    assert_eq!(listed.reason, "daily list");
    drop((one, two));
    coordinators.stop().await;
}

/// Waits until the only decision has this number of claims, and returns it. A decision with a single reason
/// has none.
async fn wait_for_claims(admin_client: &AdminClient, fail2ban: &Fail2ban, count: usize) -> v1::Decision {
    let wait = Wait::at_most(TIMEOUT);
    loop {
        let decisions = wait_for_decisions(admin_client, fail2ban, 1).await;
        if decisions[0].claims.len() == count {
            return decisions[0].clone();
        }
        let log = fs::read_to_string(fail2ban.dir.join("f2b.log")).unwrap_or_default();
        assert!(wait.pause().await, "not {count} but {decisions:?}\n{log}");
    }
}

/// Runs the program that imports decisions into a jail. Returns whether it succeeded, and its standard error.
fn run_import(fail2ban: &Fail2ban, admin: &str) -> (bool, String) {
    let client = format!("fail2ban-client {}", Fail2ban::directory_arguments(&fail2ban.dir).join(" "));
    let output = Command::new(contrib("netguard-to-fail2ban"))
        .env("NETGUARD_ADMIN", admin)
        .env("FAIL2BAN_CLIENT", client)
        .env("RUNTIME_DIRECTORY", &fail2ban.dir)
        .output()
        .unwrap();
    (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
}

/// Returns the banned addresses, and the end of each ban as fail2ban prints it.
fn banned_addresses(fail2ban: &Fail2ban) -> Vec<(String, String)> {
    let (_, text) = fail2ban.query_client(&["get", "netguard", "banip", "--with-time"]);
    let line = |line: &str| {
        let (address, rest) = line.split_once(char::is_whitespace)?;
        Some((address.to_owned(), rest.rsplit_once("= ")?.1.to_owned()))
    };
    let mut all: Vec<_> = text.lines().filter_map(line).collect();
    all.sort_unstable();
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn blocked_addresses_are_banned_by_fail2bans_own_action() {
    if !has_root() {
        return;
    }
    let coordinators = Coordinators::start(1).await;
    let admin_client = &coordinators.admin_client;
    let admin = |server: &str| {
        format!(
            "{} --server {server} --identity {}",
            admin_program().display(),
            coordinators.owner().display()
        )
    };
    let admin_command = admin(&coordinators.addresses[0]);
    let jail = fs::read_to_string(contrib("jail.d/netguard.conf")).unwrap();
    let jail = format!("[DEFAULT]\nusedns = no\n{jail}");
    let fail2ban = tokio::task::block_in_place(|| Fail2ban::start(coordinators.dir.path(), &jail, true));
    let addresses =
        || banned_addresses(&fail2ban).into_iter().map(|(address, _)| address).collect::<Vec<String>>();
    let until = |condition: &str, is_true: &dyn Fn() -> bool| {
        tokio::task::block_in_place(|| fail2ban.wait_until(condition, |_| is_true()));
    };
    let bring = |admin: &str| tokio::task::block_in_place(|| run_import(&fail2ban, admin));

    for prefix in ["203.0.113.7", "203.0.113.8", "198.51.100.0/24", "2001:db8:7::/64"] {
        let block = v1::BlockRequest {
            prefix: prefix.into(),
            reason: "=cmd() $(reboot)".into(),
            ..Default::default()
        };
        admin_client.block(&block).await.unwrap();
    }
    let throttle = v1::BlockRequest {
        prefix: "203.0.113.99".into(),
        verb: v1::Verb::Throttle.into(),
        ..Default::default()
    };
    admin_client.block(&throttle).await.unwrap();
    assert_eq!(bring(&admin_command), (true, String::new()));
    // Throttled addresses are not banned.
    let all = ["198.51.100.0/24", "2001:db8:7::/64", "203.0.113.7", "203.0.113.8"];
    until("all are banned", &|| addresses() == all);
    let is_rejected =
        |rules: &str, source: &str| rules.contains(&format!("-A f2b-netguard -s {source} -j REJECT"));
    until("the action has added them to the kernel", &|| {
        let rules = fail2ban.rules();
        ["198.51.100.0/24", "203.0.113.7/32", "203.0.113.8/32", "2001:db8:7::/64"]
            .iter()
            .all(|one| is_rejected(&rules, one))
    });

    // Lifted blocks are removed and new ones are added. A ban that someone made by hand in this jail is
    // removed.
    admin_client.unblock("203.0.113.7").await.unwrap();
    let block = v1::BlockRequest { prefix: "203.0.113.10".into(), ..Default::default() };
    admin_client.block(&block).await.unwrap();
    assert!(tokio::task::block_in_place(|| fail2ban.run_client(&[
        "set",
        "netguard",
        "banip",
        "203.0.113.200"
    ])));
    until("the manual ban exists", &|| addresses().contains(&"203.0.113.200".to_owned()));
    assert_eq!(bring(&admin_command), (true, String::new()));
    let all = ["198.51.100.0/24", "2001:db8:7::/64", "203.0.113.10", "203.0.113.8"];
    until("the jail contains the current blocks", &|| addresses() == all);
    until("the kernel contains them too", &|| {
        let rules = fail2ban.rules();
        !is_rejected(&rules, "203.0.113.7/32")
            && !is_rejected(&rules, "203.0.113.200/32")
            && is_rejected(&rules, "203.0.113.10/32")
    });

    // If no coordinator answers, nothing changes, and the program reports an error.
    let (is_successful, stderr) = bring(&admin("127.0.0.1:1"));
    assert!(!is_successful && !stderr.is_empty(), "{stderr}");
    assert_eq!(addresses(), all);

    // A ban is extended when less than half of its time remains.
    assert!(tokio::task::block_in_place(|| fail2ban.run_client(&["set", "netguard", "bantime", "40"])));
    let first = banned_addresses(&fail2ban);
    until("the bans are extended", &|| {
        assert_eq!(bring(&admin_command), (true, String::new()));
        let now = banned_addresses(&fail2ban);
        now.len() == all.len() && now.iter().zip(&first).all(|(now, before)| now.1 > before.1)
    });
    drop(fail2ban);
    coordinators.stop().await;
}
