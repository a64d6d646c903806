//! The format of the files in `data/`.

use time::OffsetDateTime;

/// Returns the title and the text of each section. A section begins with the line `== TITLE`.
pub(crate) fn sections(data: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    data.split("== ").skip(1).filter_map(|section| section.split_once('\n'))
}

/// Replaces each `{NAME}` by its value. `{NAME<9}` and `{NAME>9}` pad it. Values are not searched again.
pub(crate) fn fill(template: &str, value: &dyn Fn(&str) -> String) -> String {
    let pieces = template.split('{').map(|piece| {
        let Some((field, text)) = piece.split_once('}') else { return piece.to_owned() };
        let (name, width) = field.split_once(['<', '>']).unwrap_or((field, ""));
        let (value, width) = (value(name), width.parse().unwrap_or(0));
        if field.contains('<') { format!("{value:<width$}{text}") } else { format!("{value:>width$}{text}") }
    });
    pieces.collect()
}

/// Formats Unix seconds as `strftime` does in UTC.
pub(crate) fn date(format: &str, seconds: u64) -> String {
    let at = OffsetDateTime::from_unix_timestamp(seconds.cast_signed()).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    let field = |letter| match letter {
        "a" => format!("{:.3}", at.weekday().to_string()),
        "b" => format!("{:.3}", at.month().to_string()),
        "d" => format!("{:02}", at.day()),
        "e" => format!("{:2}", at.day()),
        "m" => format!("{:02}", u8::from(at.month())),
        "H" => format!("{:02}", at.hour()),
        "M" => format!("{:02}", at.minute()),
        "S" => format!("{:02}", at.second()),
        "Y" => at.year().to_string(),
        "F" => date("%Y-%m-%d", seconds),
        "T" => date("%H:%M:%S", seconds),
        "s" => seconds.to_string(),
        "Z" => "UTC".to_owned(),
        other => format!("%{other}"),
    };
    let mut pieces = format.split('%');
    let start = pieces.next().unwrap_or_default().to_owned();
    let fields = pieces.map(|piece| piece.split_at_checked(1).unwrap_or(("", piece)));
    fields.fold(start, |all, (letter, text)| all + &field(letter) + text)
}
