//! Reads `dns.log` and `ssl.log`, which have the names that hosts use.

use crate::{
    RowError, RowReader,
    columns::Values,
    file::MAX_LINE_BYTES,
    row::{required, time},
};
use netguard_core::time::Timestamp;
use netguard_detect::{application::Dns, outbound::OutboundDetector};
use std::{
    io::{BufRead, Read as _},
    net::IpAddr,
};

#[derive(Debug)]
struct NameRow {
    at: Timestamp,
    hosts: (IpAddr, IpAddr),
    server_name: Option<String>,
    /// A query and its response.
    lookup: Option<[Dns; 2]>,
}

/// One of these logs, which is read beside `conn.log`.
#[derive(Debug)]
pub struct NameFile<R> {
    /// `None` after its end.
    input: Option<R>,
    reader: RowReader,
    lines: u64,
    next: Option<NameRow>,
    /// The time of the last answered look-up that was passed on.
    pub last_lookup: Option<Timestamp>,
    /// Why the first line was not understood, or the input has ended early.
    pub problem: Option<String>,
}

impl<R: BufRead> NameFile<R> {
    pub fn new(input: R) -> Self {
        Self {
            input: Some(input),
            reader: RowReader::default(),
            lines: 0,
            next: None,
            last_lookup: None,
            problem: None,
        }
    }

    /// Passes on the rows of monitored clients up to a time.
    pub fn pass_on(
        &mut self,
        until: Timestamp,
        is_monitored: impl Fn(IpAddr) -> bool,
        detector: &mut OutboundDetector,
    ) {
        while let Some(row) = self.next.take().or_else(|| self.read()) {
            if row.at > until {
                self.next = Some(row);
                return;
            }
            if is_monitored(row.hosts.0) {
                row.server_name.iter().for_each(|name| detector.add_name(row.hosts.1, name.as_bytes()));
                row.lookup.iter().flatten().for_each(|message| detector.on_dns(row.hosts, message, row.at));
                self.last_lookup = row
                    .lookup
                    .filter(|[_, response]| !response.answer_list.is_empty())
                    .map(|_| row.at)
                    .or(self.last_lookup);
            }
        }
    }

    fn read(&mut self) -> Option<NameRow> {
        let mut line = Vec::new();
        loop {
            line.clear();
            self.lines += 1;
            let problem = match self.input.as_mut()?.take(MAX_LINE_BYTES).read_until(b'\n', &mut line) {
                // Zeek ends each row. The rest of a name or an address would be taken for another one.
                Ok(1..) if !line.ends_with(b"\n") && !line.ends_with(b"}") && !line.starts_with(b"#") => {
                    Some(format!("line {} has no line end, so it may be cut off", self.lines))
                }
                Ok(0) if self.lines == 1 => self.input.take().map(|_| "it is empty".to_owned()),
                Ok(1..) => match self.reader.read_as(&line, row) {
                    Ok(Some(row)) => return Some(row),
                    other => other.err().map(|cause| format!("line {}: {cause}", self.lines)),
                },
                end => self.input.take().and(end.err()).map(|cause| cause.to_string()),
            };
            self.problem = self.problem.take().or(problem);
        }
    }
}

fn row(values: &Values<'_>) -> Result<NameRow, RowError> {
    let address = |name| required(values, name)?.parse::<IpAddr>().map_err(|_| RowError::Invalid(name));
    let lookup =
        values.get("query").filter(|_| matches!(values.get("id.resp_p"), Some("53" | "53.0"))).map(|name| {
            let answers = values
                .get("answers")
                .into_iter()
                .flat_map(|all| all.split(','))
                .map(|it| it.trim_matches(['[', ']', '"']));
            Dns::from_log(name, values.get("qtype").and_then(|kind| kind.parse().ok()).unwrap_or(1), answers)
        });
    Ok(NameRow {
        at: time(required(values, "ts")?).ok_or(RowError::Time)?,
        hosts: (address("id.orig_h")?, address("id.resp_h")?),
        server_name: values.get("server_name").map(str::to_owned),
        lookup,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_that_is_empty_or_cut_inside_a_field_has_a_problem() {
        let problem = |text: &str| {
            let mut log = NameFile::new(text.as_bytes());
            while log.read().is_some() {}
            log.problem.unwrap_or_default()
        };
        let whole =
            "#fields\tts\tid.orig_h\tid.resp_h\tanswers\n1700000000\t10.0.0.8\t10.0.0.1\t192.0.2.17\n";
        assert_eq!(problem(whole), "");
        assert_eq!(problem(&whole[..whole.len() - 2]), "line 2 has no line end, so it may be cut off");
        assert_eq!(problem(""), "it is empty");
    }
}
