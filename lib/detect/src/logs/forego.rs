//! Removes what forego, the supervisor in nginx-proxy's image, writes before each line: `nginx.1     | `, in colours.

/// The colour in which forego repeats the standard error of a process.
const RED: &[u8] = b"\x1b[0;31;1m";

/// Returns the text that nginx has written, or `None` for a line that is not from forego. The text is empty for another
/// process, and for standard error, into which clients can write lines.
pub(super) fn nginx_text(line: &[u8]) -> Option<&[u8]> {
    let line = without_colours(line);
    let name =
        ["nginx.1 ", "dockergen.1 ", "forego "].into_iter().find(|it| line.starts_with(it.as_bytes()))?;
    let text = line.get(name.len()..)?.trim_ascii_start().strip_prefix(b"| ")?;
    let is_output = name.starts_with("nginx") && !text.starts_with(RED);
    Some(if is_output { without_colours(text) } else { &[] })
}

fn without_colours(mut text: &[u8]) -> &[u8] {
    while let Some(rest) = text.strip_prefix(b"\x1b[")
        && let Some(end) = memchr::memchr(b'm', rest)
    {
        text = rest.get(end + 1..).unwrap_or_default();
    }
    text
}

#[cfg(test)]
mod tests {
    use crate::logs::{AccessFormat, KnownLine, Program, read_line};

    #[test]
    fn requests_of_nginx_proxy_are_read_and_its_errors_are_not() {
        let request = r#"203.0.113.9 - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 5 "-" "curl" "172.18.0.3:80""#;
        let source = |start: &str| {
            let line = format!("{start} {request}");
            match read_line(Program::Nginx, &AccessFormat::default(), line.as_bytes()) {
                KnownLine::Request(read) => format!("{} {:?}", read.source, read.forwarded_for),
                other => format!("{other:?}"),
            }
        };
        assert_eq!(source("\x1b[0m\x1b[0;33;1mnginx.1     | \x1b[0mshop.example"), "203.0.113.9 []");
        assert_eq!(source("nginx.1    | 198.51.100.7"), "203.0.113.9 []");
        assert_eq!(source("\x1b[0;33;1mnginx.1     | \x1b[0;31;1mshop.example"), "Other");
        assert_eq!(source("dockergen.1 | shop.example"), "Other");
    }
}
