//! Finds the field of a log for each name that rules use.

use super::log_source::LogSource;

/// A field of a line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Field {
    /// The whole line, in which keywords are searched.
    Line,
    /// The source of the line.
    Source,
    User,
    Program,
    Request(RequestField),
    /// A field of an audit record, by its name there.
    Audit(Box<str>),
    Process(ProcessField),
}

/// A property of a program that was started, or that has created a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ProcessField {
    Image,
    CommandLine,
    Directory,
    User,
    Login,
    ParentImage,
    ParentCommandLine,
    /// The path of the file that was created.
    File,
}

/// A field of an access log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestField {
    Method,
    /// Path and query. Many rules use `query` for both.
    Target,
    Path,
    Protocol,
    Host,
    Referrer,
    Agent,
    ForwardedFor,
    Status,
    Bytes,
}

impl ProcessField {
    pub(super) const ALL: [Self; 8] = [
        Self::Image,
        Self::CommandLine,
        Self::Directory,
        Self::User,
        Self::Login,
        Self::ParentImage,
        Self::ParentCommandLine,
        Self::File,
    ];
}

/// Names of the source in lower case: those of W3C's extended log format, of the Elastic Common Schema, and of
/// common pipelines.
const SOURCE: &[&str] = &[
    "c-ip",
    "src_ip",
    "source.ip",
    "sourceip",
    "source_ip",
    "clientip",
    "client_ip",
    "client.ip",
    "src",
    "remote_addr",
    "remoteaddress",
    "ipaddress",
];
const USER: &[&str] = &["user", "username", "user.name", "targetusername", "cs-username", "remote_user"];
const PROGRAM: &[&str] = &["program", "process.name", "processname", "appname", "ident", "syslog_identifier"];
const MESSAGE: &[&str] = &["message", "msg", "event.original", "_raw"];
const REQUEST: &[(RequestField, &[&str])] = &[
    (RequestField::Method, &["cs-method", "http.request.method", "http_method", "request_method", "method"]),
    (
        RequestField::Target,
        &[
            "cs-uri",
            "c-uri",
            "cs-uri-query",
            "c-uri-query",
            "url.original",
            "url.query",
            "uri",
            "uri_query",
            "url",
            "request",
        ],
    ),
    (RequestField::Path, &["cs-uri-stem", "c-uri-stem", "url.path", "uri_path"]),
    (RequestField::Protocol, &["cs-version", "http.version"]),
    (RequestField::Host, &["cs-host", "url.domain", "http_host"]),
    (
        RequestField::Referrer,
        &["cs-referer", "cs-referrer", "cs(referer)", "c-referer", "http.request.referrer", "http_referer"],
    ),
    (
        RequestField::Agent,
        &["cs-user-agent", "cs(user-agent)", "c-useragent", "user_agent.original", "http_user_agent"],
    ),
    (RequestField::ForwardedFor, &["x-forwarded-for", "cs-x-forwarded-for", "http_x_forwarded_for"]),
    (RequestField::Status, &["sc-status", "http.response.status_code", "http_status", "status"]),
    (RequestField::Bytes, &["sc-bytes", "http.response.bytes", "body_bytes_sent"]),
];

/// The names of Sysmon, which rules about processes use, in lower case.
const PROCESS: &[(ProcessField, &str)] = &[
    (ProcessField::Image, "image"),
    (ProcessField::CommandLine, "commandline"),
    (ProcessField::Directory, "currentdirectory"),
    (ProcessField::User, "user"),
    (ProcessField::Login, "logonid"),
    (ProcessField::ParentImage, "parentimage"),
    (ProcessField::ParentCommandLine, "parentcommandline"),
];

impl Field {
    /// Returns the field with this name for the lines of a log source. `None` if these lines have no such field.
    pub(super) fn find(name: &str, source: &LogSource) -> Option<Self> {
        let lower = name.to_ascii_lowercase();
        let is_in = |names: &[&str]| names.contains(&lower.as_str());
        if matches!(source, LogSource::ProcessStarts | LogSource::FileCreations) {
            if *source == LogSource::FileCreations && lower == "targetfilename" {
                return Some(Self::Process(ProcessField::File));
            }
            let known = PROCESS.iter().find(|(_, own)| *own == lower);
            return known.map(|(field, _)| Self::Process(*field));
        }
        if is_in(SOURCE) || (*source == LogSource::Audit && lower == "addr") {
            return Some(Self::Source);
        }
        match source {
            // Upper and lower case differ in audit records: `syscall` is a number and `SYSCALL` its name.
            LogSource::Audit => Some(Self::Audit(name.into())),
            _ if is_in(MESSAGE) => Some(Self::Line),
            _ if is_in(USER) => Some(Self::User),
            _ if is_in(PROGRAM) => Some(Self::Program),
            _ if source.has_requests() => {
                REQUEST.iter().find(|(_, names)| is_in(names)).map(|(field, _)| Self::Request(*field))
            }
            _ => None,
        }
    }

    /// Whether the line itself contains the value of the field. Then a rule need not run on lines without its text.
    pub(super) fn is_in_line(&self) -> bool {
        !matches!(self, Self::Source | Self::Program)
    }

    /// Whether most lines have one of a few values in this field.
    pub(super) fn has_common_values(&self) -> bool {
        match self {
            Self::Request(field) => {
                matches!(field, RequestField::Method | RequestField::Protocol | RequestField::Status)
            }
            Self::Audit(name) => &**name == "type",
            Self::Line | Self::Source | Self::User | Self::Program | Self::Process(_) => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_web_servers_mean_the_fields_of_access_logs() {
        let field = |name| Field::find(name, &LogSource::Requests);
        for (name, expected) in [
            ("cs-uri-query", Field::Request(RequestField::Target)),
            ("CS-Method", Field::Request(RequestField::Method)),
            ("sc-status", Field::Request(RequestField::Status)),
            ("c-ip", Field::Source),
            ("message", Field::Line),
        ] {
            assert_eq!(field(name), Some(expected), "{name}");
        }
        assert_eq!(field("cs-cookie"), None, "no access log has it");
    }

    #[test]
    fn audit_records_keep_their_own_names() {
        let field = |name| Field::find(name, &LogSource::Audit);
        assert_eq!(
            [field("SYSCALL"), field("syscall")],
            ["SYSCALL", "syscall"].map(|name| Some(Field::Audit(name.into())))
        );
        assert_eq!(field("addr"), Some(Field::Source));
    }
}
