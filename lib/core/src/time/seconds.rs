//! Durations as commands and policies take them.

/// Parses durations such as `4h`, `30d`, `90s` and `1h30m` into whole seconds. Zero is an error.
pub fn parse_seconds(text: &str) -> Result<u64, String> {
    let example = "write it like 90s, 4h, 30d or 1h30m";
    let is_allowed = |byte: u8| byte.is_ascii_digit() || matches!(byte, b's' | b'm' | b'h' | b'd' | b'w');
    // humantime also accepts years, months (`M`, easily mistyped for `m`) and milliseconds.
    if text.is_empty() || !text.bytes().all(is_allowed) || text.contains("ms") {
        return Err(format!("not a duration; {example}"));
    }
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(format!("the unit is missing; {example}"));
    }
    let seconds = humantime::parse_duration(text).map_err(|error| format!("{error}; {example}"))?.as_secs();
    if seconds == 0 { Err("must be longer than zero".to_owned()) } else { Ok(seconds) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_need_a_unit() {
        assert_eq!(parse_seconds("4h"), Ok(14_400));
        assert_eq!(parse_seconds("30d"), Ok(2_592_000));
        assert_eq!(parse_seconds("90s"), Ok(90));
        assert_eq!(parse_seconds("1h30m"), Ok(5_400));
        for bad in
            ["", "10", "0s", "-1s", "1 h", "1y", "5M", "10ms", "h", "99999999999999999999d", "4h\u{1b}"]
        {
            assert!(parse_seconds(bad).is_err(), "{bad}");
        }
    }
}
