//! Shows what the sensor finds in lines of a log.

use super::{Explain, STANDALONE, in_directory, on_this_host};
use crate::{
    config::SensorConfig,
    content::LoadedContent,
    logs::{
        LogFault, MAX_LINE_BYTES, Obstacle, addresses_in,
        applications::{install_default, program_of_option},
        containers::Unwrapper,
        discovery::{ConfiguredFormats, named_program, program_of},
        line::{is_expected_header, line_text},
        local_clock,
        readers::LogReaders,
    },
};
use anyhow::Context as _;
use flate2::read::MultiGzDecoder;
use netguard_applications::{Installed, catalogue};
use netguard_core::{
    escape::one_line,
    logs::{KnownLine, LoginMessage, LoginMethod, Program},
};
use netguard_detect::logs::{
    AccessFormat, LineContext, LogFact, LogFacts, MAX_RECORD_BYTES, Skipped, SyslogMessage, Unwrapped,
    format_remedy, is_wrapped,
};
use netguard_rules::logs::{ExplainedLine, LineInput, LogMatch, LogRuleEngine};
use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, BufRead, BufReader, Read as _},
    os::unix::fs::MetadataExt as _,
    path::Path,
};

impl Explain {
    pub(super) async fn run(self, out: &mut impl io::Write) -> anyhow::Result<()> {
        let format = self.format.as_deref().map(AccessFormat::parse).transpose().context("--format")?;
        install_default();
        let named = self.program.as_deref().map(program_of_option).transpose()?;
        let mut lines = LineExplainer {
            program: writer_of(&self.file, named.as_deref()).map(str::to_owned),
            format: format.unwrap_or_else(|| ConfiguredFormats::of_this_host().of(&self.file)),
            readers: LogReaders::default(),
            facts: LogFacts::new(0).with_known_logins(&Installed),
            is_from_syslog: false,
            rules: load_rules(self.data_dir.as_deref()).await,
        };
        if self.file == Path::new("-") {
            lines.explain_all(&mut io::stdin().lock(), out)?;
            return Ok(writeln!(out, "{}", proof_note(false))?);
        }
        let file = File::open(&self.file).with_context(|| format!("cannot read {}", self.file.display()))?;
        let is_open_to_all = file.metadata()?.mode() & 0o002 != 0;
        lines.explain_all(&mut BufReader::new(file), out)?;
        Ok(writeln!(out, "{}", proof_note(is_open_to_all || lines.is_from_syslog))?)
    }
}

/// Says what findings need for a block, since this command sees no packets.
fn proof_note(can_any_user_write: bool) -> String {
    if !can_any_user_write {
        return "note: a block also needs packets that prove the address; `netguard explain ADDRESS` says if they are missing".to_owned();
    }
    let LogFault { why, remedy } = Obstacle::AnyUser.fault();
    format!("note: the lines of this file cannot block, since {why}; {remedy}")
}

/// Returns the rules that the cluster gave to the sensor of this host, if there is one.
async fn load_rules(data_dir: Option<&Path>) -> Option<LogRuleEngine> {
    let config = match data_dir {
        Some(data_dir) => in_directory(SensorConfig::default(), data_dir),
        None => on_this_host(SensorConfig::default(), STANDALONE),
    };
    let loaded = LoadedContent::of_sensor(&config.data_dir).await;
    loaded.log_rules.map(|rules| rules.engine(rand::random()))
}

/// Returns the program that writes all lines of a log, or `None` if the header of each names one.
fn writer_of<'a>(path: &Path, named: Option<&'a str>) -> Option<&'a str> {
    match named {
        Some(name) => Some(named_program(name)).filter(|program| !program.is_empty()),
        None => program_of_path(path),
    }
}

/// Returns the program that usually writes logs with such a path.
fn program_of_path(path: &Path) -> Option<&'static str> {
    match program_of(path) {
        "" => path.to_str()?.contains("access").then_some("nginx"),
        program => Some(program),
    }
}

/// Explains lines in their order, since some findings need several lines.
struct LineExplainer {
    /// The program that writes all lines; `None` if the header of each names one.
    program: Option<String>,
    format: AccessFormat,
    readers: LogReaders,
    facts: LogFacts,
    /// Whether syslog has written a line. Every local user can write there under the name of any program.
    is_from_syslog: bool,
    rules: Option<LogRuleEngine>,
}

impl LineExplainer {
    /// Explains all lines of a log, which may be compressed with gzip.
    ///
    /// Errors: the log cannot be read, or has another form.
    fn explain_all(&mut self, from: &mut impl BufRead, out: &mut impl io::Write) -> anyhow::Result<()> {
        let mut unpacked;
        let mut from: &mut dyn BufRead = if from.fill_buf()?.starts_with(b"\x1f\x8b") {
            unpacked = BufReader::new(MultiGzDecoder::new(from));
            &mut unpacked
        } else {
            from
        };
        if let Some((form, program)) = other_form(from.fill_buf()?) {
            anyhow::bail!("the log is {form}: convert it first with `{program}`");
        }
        let (mut number, mut line) = (0_u64, Vec::new());
        let (mut unwrapper, mut is_first) = (None, true);
        while read_limited_line(&mut from, &mut line)? {
            number += 1;
            let line = line_text(&line);
            if line.is_empty() && is_first {
                writeln!(out, "{number}: {}", self.explain(line))?;
                continue;
            }
            if std::mem::take(&mut is_first) && is_wrapped(line) {
                let found =
                    unwrapper.insert(Unwrapper::new(self.program.as_deref().unwrap_or_default(), line));
                self.program = Some(found.program.to_string());
            }
            let explained = match unwrapper
                .as_mut()
                .filter(|_| !line.is_empty())
                .map(|unwrapper| unwrapper.records.read(line))
            {
                None => self.explain(line.get(..MAX_LINE_BYTES).unwrap_or(line)),
                Some(Unwrapped::Line { text, .. }) => self.explain(line_text(&text)),
                Some(Unwrapped::Partial) => "continues in a later line".to_owned(),
                Some(Unwrapped::Skipped(skipped)) => format!("nothing, since {}", reason_to_skip(skipped)),
            };
            writeln!(out, "{number}: {explained}")?;
        }
        // A container is judged as a whole.
        self.is_from_syslog &= unwrapper.is_none();
        Ok(())
    }

    /// Returns what is found in a line, and which reader or rule found it.
    fn explain(&mut self, line: &[u8]) -> String {
        let clock = local_clock();
        let header = SyslogMessage::read(line, clock);
        let has_header =
            |program: &String| header.at.is_some() && is_expected_header(header.program, program.as_bytes());
        let (program, text, process) = match self.program.as_ref().filter(|program| !has_header(program)) {
            Some(program) => (program.clone(), line, None),
            None => (String::from_utf8_lossy(header.program).into_owned(), header.text, header.process),
        };
        self.is_from_syslog |= header.at.is_some() && text.len() < line.len();
        let at = header.at.unwrap_or(clock.now);
        let known = Program::from_name(program.as_bytes());
        let mut reader = known.map(|known| self.readers.of(known, &self.format));
        let application = catalogue().of_program(&program).filter(|application| application.logs_refusals());
        let login = application.and_then(|application| application.log.read(text));
        let known = match application {
            Some(application) => {
                Some(login.as_ref().map_or(KnownLine::Other, |it| application.known_line(it)))
            }
            None => reader.as_mut().map(|reader| reader.read(text)),
        };
        let remedy = reader.and_then(|reader| match known {
            Some(KnownLine::NotUnderstood) => {
                Some(format!(": {}", why_not_understood(reader.program(), text)))
            }
            Some(KnownLine::Request(_)) if text.len() < line.len() && reader.program() != Program::Haproxy => {
                Some("; syslog wrote the line: with `program: syslog`, attacks in such a file are reported, not blocked".to_owned())
            }
            Some(KnownLine::Request(_)) if self.format.is_proxied() => {
                Some("; it counts only behind a proxy in `logs.proxies`".to_owned())
            }
            _ => reader
                .forgeable()
                .map(|remedy| format!("; may be only reported, since a client can write such a line: {remedy}")),
        });
        let remedy = remedy.unwrap_or_default();
        let (mut facts, mut matches) = (Vec::<LogFact>::new(), Vec::<LogMatch>::new());
        if let Some(known) = &known {
            self.facts.on_line(known, LineContext { log: 0, host: None, process, at }, &mut facts);
        }
        let (mut by_packs, mut lacks_address) = (String::new(), false);
        if let Some(rules) = &mut self.rules {
            let input = LineInput { text, at, program: &program, log_path: "", known: known.as_ref() };
            by_packs = describe_rules(rules.explain(&input));
            rules.on_line(&input, &mut matches);
            lacks_address = rules.take_source_counts().sourceless_lines > 0;
            // Two packs may have the same scenario.
            let mut listed = BTreeSet::new();
            matches.retain(|found| listed.insert((found.rule.name_in_pack(), found.source)));
        }
        let program =
            if program.is_empty() { "unknown program (see --program)".into() } else { one_line(&program) };
        let found = facts
            .iter()
            .map(|fact| describe(fact.rule(), Some(fact.source), fact.sample.as_deref()))
            .chain(matches.iter().map(describe_match));
        let found: Vec<_> = found.collect();
        if found.is_empty() && lacks_address {
            format!("{program}: nothing, since the parser found no address for `source_ip`{by_packs}")
        } else if found.is_empty() {
            format!(
                "{program}: {}{by_packs}{remedy}",
                reason_for_no_finding(known.as_ref(), self.rules.is_some())
            )
        } else {
            format!("{program}: {}{by_packs}{remedy}", found.join("; "))
        }
    }
}

fn why_not_understood(program: Program, text: &[u8]) -> &'static str {
    match format_remedy(program, text) {
        Some(remedy) => remedy,
        None if program.is_web() => {
            "give the format of an access log with --format, or its program with --program"
        }
        None if addresses_in(text).next().is_none() => {
            "the line has no address, and host names are not resolved: let the program log addresses, sshd by `UseDNS no`"
        }
        None => "the line has an unknown form, or a client may have written its address",
    }
}

const fn reason_to_skip(skipped: Skipped) -> &'static str {
    match skipped {
        Skipped::Diagnostics => "this program writes no requests to its standard error",
        Skipped::Rest => "the beginning of the line may be missing",
        Skipped::Malformed => "the line is no record of a container runtime, unlike the first one",
    }
}

/// Names the parsers and scenarios of packs that matched a line.
fn describe_rules(explained: ExplainedLine) -> String {
    let parsers: Vec<_> = explained.parsers.into_iter().map(|(_, name)| name).collect();
    let used = [("parsed by", parsers), ("counted by", explained.scenarios)];
    let used = used.into_iter().filter(|(_, names)| !names.is_empty());
    used.map(|(what, names)| format!("; {what} {}", one_line(&names.join(", ")))).collect()
}

fn describe_match(found: &LogMatch) -> String {
    let shared = if found.is_shared { ", only together with other sources" } else { "" };
    format!("{}{shared}", describe(found.rule.name(), found.source, Some(&found.sample)))
}

fn describe(rule: &str, source: Option<std::net::IpAddr>, sample: Option<&str>) -> String {
    let source = source.map(|source| format!(" by {source}")).unwrap_or_default();
    let sample = sample.filter(|sample| !sample.is_empty());
    let sample = sample.map(|sample| format!(" ({})", one_line(sample))).unwrap_or_default();
    format!("{rule}{source}{sample}")
}

/// Returns the reason why nothing was found in a line.
fn reason_for_no_finding(known: Option<&KnownLine<'_>>, has_packs: bool) -> String {
    match known {
        None if !has_packs => {
            "nothing, since no reader knows this program and no rule packs for logs were found on this host"
                .to_owned()
        }
        None => "nothing, since no reader knows this program and no rule of a pack matches".to_owned(),
        Some(KnownLine::NotUnderstood) => "not understood".to_owned(),
        Some(KnownLine::Other) => "nothing, since the line is no login and no request".to_owned(),
        Some(KnownLine::Request(request)) => format!("a request of {} without an attack", request.source),
        Some(KnownLine::AcceptedLogin(login)) => format!("a login of {} that was accepted", login.source),
        Some(KnownLine::RefusedLogin(login)) if matches!(login.method, LoginMethod::Application(_)) => {
            let user =
                (!login.user.is_empty()).then(|| format!("user={}", String::from_utf8_lossy(login.user)));
            describe("refused_login", Some(login.source), user.as_deref())
        }
        Some(KnownLine::RefusedLogin(login))
            if matches!(login.message, LoginMessage::Announcement | LoginMessage::PamModule) =>
        {
            format!(
                "a refused login of {} that counts with its result, or when the connection ends",
                login.source
            )
        }
        Some(KnownLine::RefusedLogin(login)) => {
            format!("a refused login of {} that an earlier line has shown", login.source)
        }
    }
}

/// If a log is in a form that has to be converted first, returns the name of that form and the program that
/// converts it.
pub(in crate::logs) fn other_form(start: &[u8]) -> Option<(&'static str, &'static str)> {
    match start {
        // UTF-16: it has a byte order mark, or a zero beside each ASCII character.
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [1..=255, 0, 1..=255, 0, ..] | [0, 1..=255, 0, 1..=255, ..] => {
            Some(("UTF-16 text", "iconv -f UTF-16 -t UTF-8"))
        }
        _ if start.starts_with(b"BZh91AY&SY") => Some(("compressed with bzip2", "bzcat")),
        _ if start.starts_with(b"\xfd7zXZ\0") => Some(("compressed with xz", "xzcat")),
        _ if start.starts_with(b"\x28\xb5\x2f\xfd") => Some(("compressed with zstd", "zstdcat")),
        _ => None,
    }
}

/// Reads a line without its end, and skips everything beyond [`MAX_RECORD_BYTES`]. Returns false at the end of the
/// input.
pub(in crate::logs) fn read_limited_line(from: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<bool> {
    line.clear();
    let limit = MAX_RECORD_BYTES as u64;
    if from.by_ref().take(limit).read_until(b'\n', line)? == 0 {
        return Ok(false);
    }
    if line.last() == Some(&b'\n') {
        line.pop();
        return Ok(true);
    }
    loop {
        let rest = from.fill_buf()?;
        let end = rest.iter().position(|byte| *byte == b'\n');
        let length = end.map_or(rest.len(), |end| end + 1);
        from.consume(length);
        if end.is_some() || length == 0 {
            return Ok(true);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::{Compression, write::GzEncoder};
    use std::{io::Write as _, os::unix::fs::PermissionsExt as _};

    fn explainer(program: Option<&str>) -> LineExplainer {
        LineExplainer {
            program: program.map(str::to_owned),
            format: AccessFormat::default(),
            readers: LogReaders::default(),
            facts: LogFacts::new(0),
            is_from_syslog: false,
            rules: None,
        }
    }

    fn explain(program: Option<&str>, text: &[u8]) -> Vec<String> {
        let mut out = Vec::new();
        explainer(program).explain_all(&mut &*text, &mut out).unwrap();
        String::from_utf8(out).unwrap().lines().map(str::to_owned).collect()
    }

    #[test]
    fn the_lines_of_an_application_are_read_by_the_file_that_names_it() {
        let entry = tempfile::NamedTempFile::with_suffix(".yaml").unwrap();
        let text = "name: till\ntitle: Till\nlog: { refused: 'refused <account> from <address>' }";
        std::fs::write(&entry, text).unwrap();
        let program = program_of_option(entry.path().to_str().unwrap()).unwrap();
        assert_eq!(
            explain(Some(&program), b"refused ann from 203.0.113.7\nstarted"),
            [
                "1: till: refused_login by 203.0.113.7 (user=ann)",
                "2: till: nothing, since the line is no login and no request"
            ]
        );
    }

    #[test]
    fn each_line_has_its_finding_or_the_reason_why_there_is_none() {
        let log =
            b"Dec 24 10:43:17 web-1 sshd[7]: Failed password for root from 203.0.113.7 port 4000 ssh2\n\
            Dec 24 10:43:18 web-1 cron[9]: job started\n\
            Dec 24 10:43:19 web-1 sshd[8]: Accepted password for ann from 203.0.113.8 port 4001 ssh2";
        assert_eq!(
            explain(None, log),
            [
                "1: sshd: refused_login by 203.0.113.7 (user=root)",
                "2: cron: nothing, since no reader knows this program and no rule packs for logs were found on this host",
                "3: sshd: a login of 203.0.113.8 that was accepted",
            ]
        );
        let requests =
            b"203.0.113.7 - - [24/Dec/2026:10:43:17 +0000] \"GET / HTTP/1.1\" 200 5 \"-\" \"curl/8\"\nodd\n";
        let explained = explain(Some("nginx"), requests);
        assert_eq!(explained[0], "1: nginx: a request of 203.0.113.7 without an attack");
        assert!(explained[1].starts_with("2: nginx: not understood"), "{explained:?}");
    }

    #[test]
    fn the_program_syslog_stands_for_the_one_in_each_header() {
        let line = b"Dec 24 10:43:17 web-1 sshd[7]: Failed password for root from 203.0.113.7 port 4000 ssh2";
        let program = writer_of(Path::new("/var/log/remote/access.log"), Some("syslog"));
        assert_eq!(explain(program, line), ["1: sshd: refused_login by 203.0.113.7 (user=root)"]);
    }

    #[test]
    fn each_cause_has_its_own_explanation() {
        let attack = r#"nginx: 203.0.113.7 - - [26/Dec/2026:09:00:00 +0000] "GET /?f=../../../../etc/passwd HTTP/1.1" 404 1"#;
        for (program, line, expected) in [
            (None, "sshd[7]: Invalid user admin from 203.0.113.3 port 4003", "refused_login by"),
            (
                None,
                "sshd[7]: pam_unix(sshd:auth): authentication failure; logname= uid=0 euid=0 tty=ssh ruser= rhost=203.0.113.9",
                "when the connection ends",
            ),
            (None, "sshd[7]: error: PAM: Authentication failure for root from a.example", "not resolved"),
            (None, "sshd[7]: Failed password for root from 203.0.113.1 port 4001 ssh2 ", "refused_login by"),
            (
                Some("sshd"),
                "auth.info sshd[7]: Failed password for root from ::2 port 1 ssh2",
                "refused_login by",
            ),
            (None, attack, "traversal by 203.0.113.7"),
            (Some("nginx"), attack, "traversal by 203.0.113.7"),
        ] {
            let explained = explain(program, format!("Dec 26 09:00:00 web {line}").as_bytes());
            assert!(explained[0].contains(expected), "{explained:?}");
        }
    }

    #[test]
    fn lines_are_explained_as_the_sensor_reads_them() {
        let line = "Dec 24 10:43:17 web-1 sshd[7]: Failed password for root from 203.0.113.7 port 4000 ssh2";
        for log in [format!("{line}\r\n"), format!("\u{feff}{line}\n"), format!("\0\0\0\0{line}\n")] {
            assert_eq!(
                explain(None, log.as_bytes()),
                ["1: sshd: refused_login by 203.0.113.7 (user=root)"],
                "{log:?}"
            );
        }
    }

    #[test]
    fn a_compressed_log_is_explained_and_one_in_utf_16_is_named_as_such() {
        let log = "Dec 24 10:43:17 web-1 sshd[7]: Failed password for root from 203.0.113.7 port 4000 ssh2\n";
        let mut packed = GzEncoder::new(Vec::new(), Compression::default());
        packed.write_all(log.as_bytes()).unwrap();
        let explained = explain(None, &packed.finish().unwrap());
        assert_eq!(explained, ["1: sshd: refused_login by 203.0.113.7 (user=root)"]);
        for text in [log.to_owned(), format!("\u{feff}{log}")] {
            let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let refused = explainer(None).explain_all(&mut &*wide, &mut io::sink());
            let error = refused.unwrap_err().to_string();
            assert!(error.contains("UTF-16"), "{error}");
        }
    }

    #[tokio::test]
    async fn the_last_line_says_whether_the_lines_of_a_file_can_block() {
        let (directory, own) =
            (tempfile::tempdir().unwrap(), "Failed password for root from ::2 port 1 ssh2");
        let through_syslog = format!("Dec 24 10:43:17 web-1 sshd[7]: {own}");
        for (line, mode, can_block) in
            [(own, 0o640, true), (own, 0o666, false), (&through_syslog, 0o640, false)]
        {
            let (file, mut out) = (directory.path().join("ssh.log"), Vec::new());
            std::fs::write(&file, line).unwrap();
            std::fs::set_permissions(&file, std::fs::Permissions::from_mode(mode)).unwrap();
            let data_dir = Some(directory.path().to_owned());

            Explain { file, program: Some("sshd".into()), format: None, data_dir }
                .run(&mut out)
                .await
                .unwrap();

            let out = String::from_utf8(out).unwrap();
            assert!(out.contains("refused_login by ::2"), "{out}");
            assert_eq!(out.contains("cannot block, since every local user"), !can_block, "{out}");
        }
    }

    #[test]
    fn a_line_without_an_end_is_cut() {
        let mut text = vec![b'x'; 3 * MAX_LINE_BYTES];
        text.extend(b"\nsecond");
        let (mut from, mut line) = (&*text, Vec::new());
        let mut next = || read_limited_line(&mut from, &mut line).unwrap().then_some(line.len());
        assert_eq!([next(), next(), next()], [Some(MAX_RECORD_BYTES), Some(6), None]);
    }
}
