//! Real clients do their ordinary work on a protected host, at the same time and each from an address of its own. None
//! gets a decision, although a real attacker is blocked before and after them.
//!
//! The servers, clients and attacker of each family are functions of a script in `innocents/`.

mod scene;
mod websites;

use scene::{Family, Watch, assert_no_decision};

const SSH: Family = Family {
    script: include_str!("innocents/ssh.sh"),
    programs: &["sshd", "ssh-copy-id", "git", "rsync", "openssl", "hydra", "journalctl"],
};
const SSH_CLIENTS: &[&str] = &[
    "git_fetches",
    "git_with_the_wrong_key",
    "ssh_copy_id",
    "ssh_keyscan",
    "ssh_commands",
    "rsync_runs",
    "scp_runs",
];

const WEB: Family = Family {
    script: include_str!("innocents/web.sh"),
    programs: &["nginx", "haproxy", "rclone", "wrk", "curl", "openssl", "hydra"],
};
const WEB_CLIENTS: &[&str] = &[
    "rclone_dotfiles_without_tls",
    "rclone_dotfiles_with_tls",
    "rclone_old_password_without_tls",
    "rclone_old_password_with_tls",
    "haproxy_tcp_check",
    "haproxy_http_check",
    "haproxy_ssl_hello_check",
    "haproxy_backend_down",
    "wrk_with_many_connections",
    "wrk_with_a_connection_for_each_request",
];
/// Their addresses are public and not declared, so they are spared only at a website without direct visitors.
const PROXIES: &[&str] = &["haproxy_as_proxy", "nginx_as_proxy"];
const ACCESS_LOG: Watch = Watch::Log("/var/log/nginx/access.log");

#[tokio::test]
async fn ssh_clients_get_no_decision_from_packets() {
    assert_no_decision(SSH, Watch::Packets, SSH_CLIENTS).await;
}

#[tokio::test]
async fn a_bot_without_passwords_is_blocked_and_owners_of_wrong_keys_are_not() {
    let script = concat!(include_str!("innocents/ssh.sh"), "attack() { try_names; }");
    assert_no_decision(
        Family { script, ..SSH },
        Watch::Log("journal"),
        &["git_with_the_wrong_key", "ssh_copy_id"],
    )
    .await;
}

#[tokio::test]
async fn web_clients_get_no_decision_from_the_access_log() {
    assert_no_decision(WEB, ACCESS_LOG, WEB_CLIENTS).await;
}

#[tokio::test]
async fn proxies_that_carry_all_visitors_get_no_decision_from_the_access_log() {
    assert_no_decision(WEB, ACCESS_LOG, PROXIES).await;
}

#[tokio::test]
async fn dnsperf_gets_no_decision() {
    let dns = Family { script: include_str!("innocents/dns.sh"), programs: &["dnsmasq", "dnsperf", "nmap"] };
    let clients = ["dnsperf_with_many_ports", "dnsperf_with_unknown_names", "dnsperf_over_tcp"];
    assert_no_decision(dns, Watch::Payloads, &clients).await;
}

mod long {
    use super::{ACCESS_LOG, Family, PROXIES, SSH, SSH_CLIENTS, WEB, WEB_CLIENTS, Watch, assert_no_decision};
    use netguard_testkit::requirements::has_programs;

    const ANSIBLE: &[&str] =
        &["ansible_with_one_connection", "ansible_with_many_connections", "ansible_with_pipelining"];
    const CHROMIUM: &[&str] = &["chromium_with_missing_pictures"];

    #[tokio::test]
    async fn ansible_gets_no_decision_from_packets() {
        if has_programs(&["ansible-playbook"]) {
            assert_no_decision(SSH, Watch::Packets, ANSIBLE).await;
        }
    }

    #[tokio::test]
    async fn ansible_and_other_ssh_clients_get_no_decision_from_the_journal() {
        if has_programs(&["ansible-playbook"]) {
            assert_no_decision(SSH, Watch::Log("journal"), &[ANSIBLE, SSH_CLIENTS].concat()).await;
        }
    }

    #[tokio::test]
    async fn chromium_gets_no_decision_from_the_access_log() {
        if has_programs(&["chromium"]) {
            assert_no_decision(WEB, ACCESS_LOG, CHROMIUM).await;
        }
    }

    #[tokio::test]
    async fn chromium_and_other_web_clients_get_no_decision_from_payloads() {
        if has_programs(&["chromium"]) {
            assert_no_decision(WEB, Watch::Payloads, &[CHROMIUM, WEB_CLIENTS].concat()).await;
        }
    }

    #[tokio::test]
    async fn proxies_that_carry_all_visitors_get_no_decision_from_payloads() {
        assert_no_decision(WEB, Watch::Payloads, PROXIES).await;
    }

    #[tokio::test]
    async fn postgresql_clients_get_no_decision() {
        let postgres = Family {
            script: include_str!("innocents/postgres.sh"),
            programs: &["pg_ctlcluster", "pgbench", "psql", "haproxy", "curl", "openssl"],
        };
        let clients = [
            "pgbench_without_tls",
            "pgbench_with_tls",
            "pg_isready_checks",
            "psql_with_a_prompt",
            "haproxy_pgsql_check",
        ];
        assert_no_decision(postgres, Watch::Packets, &clients).await;
    }

    #[tokio::test]
    async fn mariadb_clients_get_no_decision() {
        let mariadb = Family {
            script: include_str!("innocents/mariadb.sh"),
            programs: &["mariadbd", "mariadb", "haproxy", "curl"],
        };
        let clients = [
            "short_connections",
            "haproxy_mysql_check",
            "haproxy_mysql_check_without_a_user",
            "haproxy_tcp_check",
        ];
        assert_no_decision(mariadb, Watch::Packets, &clients).await;
    }
}
