//! Recognises text written by people, which may quote an attack to discuss it.

use super::{normalise::EDGE, patterns::THRESHOLD};
use memchr::{memchr, memchr_iter, memmem};

/// Threshold of an attack in prose: more than two strong groups, since one payload often matches two
/// (`<script>alert(` is a script and a call). An effective injection has to end the string, continue the
/// statement and cut off the rest, which reaches the threshold; a question quotes only a part of that.
pub(super) const PROSE_THRESHOLD: u8 = 2 * THRESHOLD + 1;

/// Minimum number of ordinary words in prose. An injection may begin with one as the original value.
const MIN_WORDS: usize = 2;
/// Minimum length of such a word. Shorter ones may be column numbers or table names.
const MIN_WORD_LENGTH: usize = 3;

/// Names of parameters that contain search terms.
const SEARCH_PARAMETERS: &[&[u8]] =
    &[b"q", b"query", b"search", b"search_query", b"s", b"term", b"keyword", b"keywords", b"text", b"title"];
/// Names of parameters that contain text written by users. Applications also process these, so they are
/// searched for commands.
const TEXT_PARAMETERS: &[&[u8]] = &[
    b"answer",
    b"body",
    b"comment",
    b"content",
    b"description",
    b"message",
    b"note",
    b"question",
    b"subject",
    b"summary",
];

/// Words that are no sign of prose, because SQL statements consist of them.
const STATEMENT_WORDS: &[&[u8]] = &[
    b"all",
    b"and",
    b"case",
    b"count",
    b"database",
    b"declare",
    b"delay",
    b"delete",
    b"distinct",
    b"drop",
    b"else",
    b"end",
    b"exec",
    b"exists",
    b"from",
    b"group",
    b"having",
    b"insert",
    b"into",
    b"like",
    b"limit",
    b"not",
    b"null",
    b"order",
    b"procedure",
    b"regexp",
    b"rlike",
    b"select",
    b"set",
    b"table",
    b"tables",
    b"then",
    b"union",
    b"update",
    b"users",
    b"values",
    b"waitfor",
    b"when",
    b"where",
    b"xor",
];

fn name(parameter: &[u8]) -> &[u8] {
    let end = memchr(b'=', parameter).unwrap_or(parameter.len());
    parameter.get(..end).unwrap_or_default()
}

fn is_among(name: &[u8], names: &[&[u8]]) -> bool {
    names.iter().any(|known| known.eq_ignore_ascii_case(name))
}

/// Returns whether a parameter contains a search term.
pub(super) fn is_search(parameter: &[u8]) -> bool {
    is_among(name(parameter), SEARCH_PARAMETERS)
}

/// Returns whether a parameter is one for search terms, or for other text of a user.
pub(super) fn is_free_text(parameter: &[u8]) -> bool {
    is_search(parameter) || is_among(name(parameter), TEXT_PARAMETERS)
}

/// Returns whether a parameter contains prose. `parameter` is the parameter as it was sent, `spelled` its
/// normalised form.
pub(super) fn is_prose(parameter: &[u8], spelled: &[u8]) -> bool {
    if !is_free_text(parameter) {
        return false;
    }
    let value = memchr(b'=', spelled).and_then(|equals| spelled.get(equals + 1..)).unwrap_or_default();
    let words = value.split(|byte| matches!(*byte, b' ' | EDGE)).filter(|word| {
        let word = word.strip_suffix(b",").or_else(|| word.strip_suffix(b"?")).unwrap_or(word);
        word.len() >= MIN_WORD_LENGTH
            && word.iter().all(|byte| byte.is_ascii_lowercase() || !byte.is_ascii())
            && !STATEMENT_WORDS.contains(&word)
    });
    words.take(MIN_WORDS).count() == MIN_WORDS
}

/// Number of line breaks from which on a field contains a document: a script, a configuration, a log, a page.
const MIN_DOCUMENT_LINES: usize = 3;
/// Number of points from which on a value is text. An injection has two at most: the original value, and the
/// last of the column names.
const MIN_TEXT_POINTS: u32 = 3;
/// Length of the longest word in the lists below.
const MAX_LISTED_LENGTH: usize = 10;

/// The class of a word in a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum WordClass {
    /// A function word, which connects the words of a sentence.
    Function,
    Other,
    /// A keyword of a programming language or a command.
    Code,
    /// A keyword or command that is followed by a name.
    CodeBeforeName,
}

/// Returns whether a value is text that a person wrote or a program copied from a log. People who write about
/// an attack quote it completely, so such a value is not inspected, whatever its score.
pub(super) fn is_text(value: &[u8]) -> bool {
    if memchr_iter(b'\n', value).take(MIN_DOCUMENT_LINES).count() == MIN_DOCUMENT_LINES
        // A request line, as in the log of a web server.
        || memmem::find(value, b" HTTP/").is_some()
    {
        return true;
    }
    let (mut points, mut follows_naming, mut starts_sentence) = (0, false, true);
    for token in value.split(|byte| byte.is_ascii_whitespace() || *byte == b'>') {
        // Ignore what follows `<`, which is the name of a tag.
        let token = token.split(|byte| *byte == b'<').next().unwrap_or_default();
        if token.is_empty() {
            continue;
        }
        let word = classify(trim_punctuation(token), starts_sentence);
        points += match word {
            _ if is_label(token) => MIN_TEXT_POINTS,
            Some(WordClass::Function) if !follows_naming => 2,
            // Words in a list of columns are followed by commas too.
            Some(WordClass::Other) if !follows_naming && !token.ends_with(b",") => 1,
            _ => 0,
        };
        if points >= MIN_TEXT_POINTS {
            return true;
        }
        follows_naming = word == Some(WordClass::CodeBeforeName);
        starts_sentence = matches!(token, [.., b'.' | b'!' | b'?' | b':']);
    }
    points > 0 && value.trim_ascii_end().ends_with(b"?")
}

/// Returns whether a token is a label such as `Subject:` or `CVE-2021-44228:`.
fn is_label(token: &[u8]) -> bool {
    token.len() > 2
        && token.strip_suffix(b":").is_some_and(|name| {
            name.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
                && name.iter().any(u8::is_ascii_alphabetic)
        })
}

/// Removes punctuation around a word.
fn trim_punctuation(word: &[u8]) -> &[u8] {
    let is_mark = |byte: &u8| matches!(byte, b',' | b'.' | b';' | b':' | b'!' | b'?' | b'(' | b')' | b'"');
    let start = word.iter().position(|byte| !is_mark(byte)).unwrap_or(word.len());
    let end = word.iter().rposition(|byte| !is_mark(byte)).map_or(start, |last| last + 1);
    word.get(start..end).unwrap_or_default()
}

/// Classifies a word. Returns `None` for other tokens. `starts_sentence` says that the word may be the first
/// of a sentence.
fn classify(word: &[u8], starts_sentence: bool) -> Option<WordClass> {
    let is_ascii = word.is_ascii();
    if word.len() < 2 || !word.iter().all(|byte| byte.is_ascii_alphabetic() || !byte.is_ascii()) {
        return None;
    }
    let mut lower = [0; MAX_LISTED_LENGTH];
    let Some(lower) = lower.get_mut(..word.len()).filter(|_| is_ascii) else {
        return Some(if is_ascii { WordClass::Other } else { WordClass::Function });
    };
    lower.copy_from_slice(word);
    lower.make_ascii_lowercase();
    // A capitalised command is an ordinary word, as in `Ping fails`. SQL keywords are written in any case,
    // but rarely capitalised.
    let is_capitalised = starts_sentence
        && matches!(word, [b'A'..=b'Z', rest @ ..] if rest.iter().all(u8::is_ascii_lowercase));
    match listed_class(lower) {
        Some(WordClass::Function) => Some(WordClass::Function),
        Some(class) if !is_capitalised => Some(class),
        _ => (word.len() >= MIN_WORD_LENGTH).then_some(WordClass::Other),
    }
}

#[rustfmt::skip]
fn listed_class(word: &[u8]) -> Option<WordClass> {
    Some(match word {
        // Keywords of SQL and scripts.
        b"all" | b"and" | b"as" | b"case" | b"count" | b"delay" | b"distinct" | b"do" | b"else" | b"end"
        | b"exists" | b"false" | b"function" | b"group" | b"having" | b"if" | b"in" | b"insert" | b"is"
        | b"let" | b"like" | b"limit" | b"new" | b"not" | b"null" | b"on" | b"or" | b"order" | b"regexp"
        | b"return" | b"rlike" | b"set" | b"tables" | b"then" | b"true" | b"union" | b"users" | b"values"
        | b"var" | b"waitfor" | b"when" | b"where" | b"while" | b"xor" => WordClass::Code,
        // Keywords that are followed by a name, and commands.
        b"alert" | b"bash" | b"by" | b"cat" | b"chmod" | b"cmd" | b"const" | b"create" | b"curl"
        | b"database" | b"declare" | b"delete" | b"drop" | b"echo" | b"exec" | b"find" | b"from" | b"grep"
        | b"ifconfig" | b"into" | b"kill" | b"net" | b"netstat" | b"nslookup" | b"perl" | b"php" | b"ping"
        | b"powershell" | b"procedure" | b"python" | b"rm" | b"ruby" | b"select" | b"sleep" | b"sudo"
        | b"table" | b"tftp" | b"touch" | b"uname" | b"update" | b"user" | b"wget" | b"whoami" => WordClass::CodeBeforeName,
        // English.
        b"the" | b"an" | b"this" | b"that" | b"these" | b"those" | b"there" | b"they" | b"their" | b"them"
        | b"what" | b"why" | b"how" | b"you" | b"your" | b"we" | b"our" | b"us" | b"my" | b"me" | b"he" | b"she"
        | b"his" | b"her" | b"it" | b"its" | b"of" | b"to" | b"are" | b"was" | b"were" | b"be" | b"been" | b"have"
        | b"has" | b"had" | b"does" | b"did" | b"can" | b"could" | b"should" | b"would" | b"will" | b"may"
        | b"might" | b"please" | b"thanks" | b"thank" | b"hello" | b"hi" | b"because" | b"but" | b"about"
        | b"just" | b"also" | b"some" | b"here" | b"with"
        // German.
        | b"der" | b"das" | b"den" | b"dem" | b"ist" | b"sind" | b"nicht" | b"ein" | b"eine" | b"einen" | b"wir"
        | b"ich" | b"sie" | b"mit" | b"von" | b"zu" | b"auf" | b"im" | b"wie" | b"wenn" | b"bitte" | b"hallo"
        | b"danke" | b"kann" | b"wird" | b"wurde" | b"bei" | b"aus" | b"nach" | b"auch" | b"dass" | b"aber"
        // French.
        | b"le" | b"la" | b"les" | b"des" | b"est" | b"sont" | b"une" | b"nous" | b"vous" | b"je" | b"il"
        | b"elle" | b"que" | b"qui" | b"dans" | b"pour" | b"sur" | b"avec" | b"pas" | b"ce" | b"cette"
        | b"bonjour" | b"merci"
        // Spanish, Portuguese, Italian.
        | b"el" | b"los" | b"las" | b"es" | b"son" | b"una" | b"en" | b"para" | b"por" | b"con" | b"hola"
        | b"gracias" | b"um" | b"uma" | b"com" | b"di" | b"che" | b"per" | b"non"
        // Dutch, Swedish, Polish.
        | b"het" | b"een" | b"van" | b"niet" | b"dit" | b"och" | b"det" | b"som" | b"att" | b"nie" | b"jest" => WordClass::Function,
        _ => return None,
    })
}
