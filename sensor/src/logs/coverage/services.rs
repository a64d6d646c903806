//! The services whose refused logins or requests only their logs show.

/// A program that accepts connections.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Service {
    /// Its name in reports and in `logs.accept_unprotected`.
    pub(super) name: &'static str,
    /// The names of its processes, of its systemd units without instance and type, and in its lines. A name in lines
    /// may have more behind it, as in `postfix/smtpd`.
    pub(super) aliases: &'static [&'static str],
    /// The program that parsers expect in its lines.
    pub(super) program: &'static str,
    /// Its usual ports.
    pub(super) ports: &'static [u16],
    /// The files to which syslog usually writes its lines.
    pub(super) syslog_files: &'static [&'static str],
    /// The file that it usually writes itself, or an empty text.
    pub(super) own_file: &'static str,
}

const WEB: &[u16] = &[80, 443, 4443, 8000, 8008, 8080, 8081, 8443, 8888, 9443];
const SMTP: &[u16] = &[25, 465, 587];
const MAILBOXES: &[u16] = &[110, 143, 993, 995];
const FTP: &[u16] = &[21, 990];
const MAIL_LOGS: &[&str] = &["/var/log/mail.log", "/var/log/maillog"];
const LOGIN_LOGS: &[&str] = &["/var/log/auth.log", "/var/log/secure"];

const fn service(
    (name, program): (&'static str, &'static str),
    aliases: &'static [&'static str],
    ports: &'static [u16],
    syslog_files: &'static [&'static str],
    own_file: &'static str,
) -> Service {
    Service { name, aliases, program, ports, syslog_files, own_file }
}

pub(super) static SERVICES: [Service; 11] = [
    service(("apache2", "apache2"), &["apache2", "apache", "httpd"], WEB, &[], ""),
    service(("caddy", "caddy"), &["caddy"], WEB, &[], "/var/log/caddy/access.log"),
    service(("dovecot", "dovecot"), &["dovecot"], MAILBOXES, MAIL_LOGS, ""),
    service(("exim", "exim"), &["exim", "exim4"], SMTP, &[], "/var/log/exim4/mainlog"),
    service(("haproxy", "haproxy"), &["haproxy"], WEB, &["/var/log/haproxy.log"], ""),
    service(("nginx", "nginx"), &["nginx", "openresty"], WEB, &[], ""),
    // The process that listens is named `master`, like those of other programs. `qmgr` always runs beside it.
    service(("postfix", "postfix/smtpd"), &["postfix", "qmgr"], SMTP, MAIL_LOGS, ""),
    service(("proftpd", "proftpd"), &["proftpd"], FTP, &[], "/var/log/proftpd/proftpd.log"),
    service(("sshd", "sshd"), &["sshd", "ssh"], &[22, 2222], LOGIN_LOGS, ""),
    service(("traefik", "traefik"), &["traefik"], WEB, &[], "/var/log/traefik/access.log"),
    service(("vsftpd", "vsftpd"), &["vsftpd"], FTP, &[], "/var/log/vsftpd.log"),
];

/// The names of ports whose program cannot be seen. SSH and plain HTTP are not among them: packets show their
/// attacks, and every node of a cluster would be reported.
pub(super) const PROTOCOLS: [(&str, &[u16]); 4] =
    [("https", &[443]), ("smtp", SMTP), ("imap", MAILBOXES), ("ftp", FTP)];

impl Service {
    /// Returns the service with a process or unit of this name.
    pub(super) fn named(name: &str) -> Option<&'static Self> {
        SERVICES.iter().find(|service| service.aliases.contains(&name))
    }

    /// Whether the lines of a program are those of this service.
    pub(super) fn writes(&self, program: &str) -> bool {
        self.aliases.iter().any(|alias| program.starts_with(alias))
    }

    /// Whether sensors understand its lines without a pack.
    pub(super) fn is_built_in(&self) -> bool {
        matches!(self.name, "apache2" | "nginx" | "sshd")
    }

    /// Returns the setting by which its log is read.
    pub(super) fn how_to_read(&self) -> String {
        match (self.syslog_files.first(), self.own_file) {
            (Some(file), _) => {
                let unit = match self.name {
                    "postfix" => "postfix@-",
                    "sshd" => "ssh",
                    name => name,
                };
                format!(
                    "set `logs.files: [{{path: {file}}}]`, or for the journal `logs.units: [{unit}.service]`"
                )
            }
            (None, file) => {
                let file = if file.is_empty() { "FILE" } else { file };
                format!(
                    "let it log to a file, and set `logs.files: [{{path: {file}, program: {}}}]`",
                    self.program
                )
            }
        }
    }
}

/// Returns the name of a unit without instance and type: `postfix` for `postfix@-.service`.
pub(super) fn unit_name(unit: &str) -> &str {
    unit.split(['@', '.']).next().unwrap_or(unit)
}
