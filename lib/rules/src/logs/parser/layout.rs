//! Formats of dates in Go's notation: a format is an example, with the date 2 January 2006, 15:04:05.

use netguard_core::time::{CivilTime, month_from_name};

/// A parsed format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Layout(Vec<Element>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Element {
    Character(char),
    /// One or more blanks.
    Blanks,
    Year,
    ShortYear,
    MonthName,
    Month(Digits),
    Day(Digits),
    Weekday,
    Hour(Digits),
    /// An hour from 1 to 12.
    HalfDayHour(Digits),
    Minute(Digits),
    /// A second, including decimals after it.
    Second(Digits),
    HalfDay,
    /// A time zone such as `+0100` or `+01:00`. If true, `Z` is allowed too.
    Offset(bool),
    ZoneName,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Digits {
    Two,
    OneOrTwo,
}

/// The elements of a format. A longer one comes before its own beginning.
const ELEMENTS: &[(&str, Element)] = &[
    ("January", Element::MonthName),
    ("Jan", Element::MonthName),
    ("Monday", Element::Weekday),
    ("Mon", Element::Weekday),
    ("MST", Element::ZoneName),
    ("-07:00", Element::Offset(false)),
    ("-0700", Element::Offset(false)),
    ("-07", Element::Offset(false)),
    ("Z07:00", Element::Offset(true)),
    ("Z0700", Element::Offset(true)),
    ("Z07", Element::Offset(true)),
    ("2006", Element::Year),
    ("_2", Element::Day(Digits::OneOrTwo)),
    ("01", Element::Month(Digits::Two)),
    ("02", Element::Day(Digits::Two)),
    ("03", Element::HalfDayHour(Digits::Two)),
    ("04", Element::Minute(Digits::Two)),
    ("05", Element::Second(Digits::Two)),
    ("06", Element::ShortYear),
    ("15", Element::Hour(Digits::Two)),
    ("PM", Element::HalfDay),
    ("pm", Element::HalfDay),
    ("1", Element::Month(Digits::OneOrTwo)),
    ("2", Element::Day(Digits::OneOrTwo)),
    ("3", Element::HalfDayHour(Digits::OneOrTwo)),
    ("4", Element::Minute(Digits::OneOrTwo)),
    ("5", Element::Second(Digits::OneOrTwo)),
];

/// A parsed date.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Date {
    /// The time. Its year is 0 if the text has none.
    pub(super) time: CivilTime,
    /// The decimals of the second.
    pub(super) decimals: String,
    /// Offset from UTC in seconds, if the text has a time zone.
    pub(super) offset: Option<i32>,
}

impl Layout {
    pub(super) fn new(format: &str) -> Self {
        let mut elements = Vec::new();
        let mut rest = format;
        while let Some(first) = rest.chars().next() {
            let named =
                ELEMENTS.iter().find_map(|(text, element)| Some((*element, rest.strip_prefix(text)?)));
            let (element, after) = match named {
                Some(named) => named,
                None if first == ' ' => (Element::Blanks, rest.trim_start_matches(' ')),
                None => (Element::Character(first), rest.get(first.len_utf8()..).unwrap_or_default()),
            };
            elements.push(element);
            // Decimals are parsed together with the seconds.
            rest = if matches!(element, Element::Second(_)) { skip_decimals(after) } else { after };
        }
        Self(elements)
    }

    /// Parses a text that has exactly this format.
    pub(super) fn read(&self, text: &str) -> Option<Date> {
        let time = CivilTime { year: 0, month: 1, day: 1, hour: 0, minute: 0, second: 0 };
        let mut date = Date { time, decimals: String::new(), offset: None };
        let (mut rest, mut is_afternoon) = (text, None);
        for element in &self.0 {
            rest = element.read(rest, &mut date, &mut is_afternoon)?;
        }
        match is_afternoon {
            Some(true) if date.time.hour < 12 => date.time.hour += 12,
            Some(false) if date.time.hour == 12 => date.time.hour = 0,
            _ => {}
        }
        rest.is_empty().then_some(date)
    }
}

/// Skips decimals in a format, such as `.000` or `,999`.
fn skip_decimals(format: &str) -> &str {
    let digits = format.strip_prefix(['.', ',']).map(|digits| digits.trim_start_matches(['0', '9']));
    let changed = digits.filter(|rest| {
        !rest.starts_with(|char: char| char.is_ascii_digit()) && rest.len() + 1 < format.len()
    });
    changed.unwrap_or(format)
}

/// Parses a number, and returns it with the remaining text.
fn number(text: &str, digits: Digits) -> Option<(u8, &str)> {
    let count = text.bytes().take(2).take_while(u8::is_ascii_digit).count();
    let (number, rest) = text.split_at_checked(count)?;
    let is_complete = count == 2 || (count == 1 && digits == Digits::OneOrTwo);
    is_complete.then_some((number.parse().ok()?, rest))
}

/// Skips a name, and returns the remaining text.
fn behind_letters(text: &str) -> Option<&str> {
    let rest = text.trim_start_matches(|char: char| char.is_alphabetic());
    (rest.len() < text.len()).then_some(rest)
}

impl Element {
    /// Parses the element at the start of a text, and returns the remaining text.
    fn read<'t>(self, text: &'t str, date: &mut Date, is_afternoon: &mut Option<bool>) -> Option<&'t str> {
        let (field, digits) = match self {
            Self::Character(character) => return text.strip_prefix(character),
            Self::Blanks => return text.starts_with(' ').then(|| text.trim_start_matches(' ')),
            Self::Year => {
                let (year, rest) = text.split_at_checked(4)?;
                date.time.year =
                    year.parse().ok().filter(|_| year.bytes().all(|digit| digit.is_ascii_digit()))?;
                return Some(rest);
            }
            Self::ShortYear => {
                let (year, rest) = number(text, Digits::Two)?;
                date.time.year = u16::from(year) + if year < 69 { 2_000 } else { 1_900 };
                return Some(rest);
            }
            Self::MonthName => {
                date.time.month = month_from_name(text.as_bytes().get(..3)?)?;
                return behind_letters(text);
            }
            Self::Weekday | Self::ZoneName => return behind_letters(text),
            Self::HalfDay => {
                let (half, rest) = text.split_at_checked(2)?;
                *is_afternoon = Some(half.eq_ignore_ascii_case("pm"));
                return (half.eq_ignore_ascii_case("am") || *is_afternoon == Some(true)).then_some(rest);
            }
            Self::Offset(allows_z) => {
                let (offset, rest) = offset(text, allows_z)?;
                date.offset = Some(offset);
                return Some(rest);
            }
            Self::Month(digits) => (&mut date.time.month, digits),
            Self::Day(digits) => (&mut date.time.day, digits),
            Self::Hour(digits) | Self::HalfDayHour(digits) => (&mut date.time.hour, digits),
            Self::Minute(digits) => (&mut date.time.minute, digits),
            Self::Second(digits) => (&mut date.time.second, digits),
        };
        let (value, rest) = number(text, digits)?;
        *field = value;
        let decimals = rest.strip_prefix(['.', ',']).filter(|_| matches!(self, Self::Second(_)));
        let Some(decimals) = decimals.filter(|rest| rest.starts_with(|char: char| char.is_ascii_digit()))
        else {
            return Some(rest);
        };
        let end = decimals.find(|char: char| !char.is_ascii_digit()).unwrap_or(decimals.len());
        let (decimals, rest) = decimals.split_at(end);
        date.decimals = decimals.trim_end_matches('0').to_owned();
        Some(rest)
    }
}

/// Parses a time zone such as `+0100`, `+01:00` or `+01`. Returns its offset in seconds, and the remaining text.
fn offset(text: &str, allows_z: bool) -> Option<(i32, &str)> {
    if let Some(rest) = text.strip_prefix('Z').filter(|_| allows_z) {
        return Some((0, rest));
    }
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let (hours, rest) = number(text.strip_prefix(['+', '-'])?, Digits::Two)?;
    let minutes = number(rest.strip_prefix(':').unwrap_or(rest), Digits::Two);
    let (minutes, rest) = minutes.unwrap_or((0, rest));
    Some((sign * (i32::from(hours) * 3_600 + i32::from(minutes) * 60), rest))
}
