//! The limits of a list, and why a document is refused as a whole.

use netguard_core::feed::FeedFormat;

/// Maximum size of a document, packed and unpacked.
pub const MAX_FEED_BYTES: usize = 128 << 20;
/// Maximum number of entries of a feed, with repeated and refused ones.
pub const MAX_FEED_ENTRIES: usize = 10_000_000;
/// Maximum number of rejected lines that are kept; further ones are counted.
pub const MAX_REJECTED: usize = 10_000;
/// Maximum memory for the entries of all documents of a fetch, as a multiple of the size of one.
pub(crate) const MEMORY_FACTOR: usize = 4;
/// Maximum length of a line, or of a value in JSON, in bytes.
pub(crate) const MAX_LINE: usize = 4_096;
pub(crate) const LONG_LINE: &str = "longer than the limit of 4 KiB";
pub(crate) const NO_ADDRESS: &str = "it contains no address";
/// Maximum number of exceptions in a list. The lists of ad blockers have some thousands.
pub(crate) const MAX_EXCEPTIONS: usize = 1_000_000;

const fn or_more_memory(max_bytes: usize) -> &'static str {
    if max_bytes < MAX_FEED_BYTES { ", or raise `budget.memory` in netguard.yaml" } else { "" }
}

/// Why a document is no list. Of its text, it contains only the names of columns.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UnreadableList {
    #[error("the list is larger than the limit of {} MiB unpacked: use a shorter one{}", .0 >> 20, or_more_memory(*.0))]
    TooLarge(usize),
    #[error("the list has more than the limit of {} million entries: use a shorter one", .0 / 1_000_000)]
    TooMany(usize),
    #[error("the list has more than the limit of {MAX_EXCEPTIONS} exceptions: use a shorter one")]
    TooManyExceptions,
    #[error(
        "the sets have more than {MAX_REJECTED} elements that cannot be listed: export only the set of addresses"
    )]
    TooManyOthers,
    #[error(
        "it is not clear which column has the entries ({}): name it with --column, several like --column A,B, the ends of ranges \
         like --column A..B, or addresses and their prefix lengths like --column A/B", .0.iter().take(4).map(|name| format!("`{name:.40}`")).collect::<Vec<_>>().join(" or ")
    )]
    Ambiguous(Vec<String>),
    #[error("the list has no column `{0}`: check --column")]
    NoColumn(String),
    #[error("--path cannot be used: {0}")]
    Path(String),
    #[error("{0}: choose with --path")]
    Groups(String),
    #[error("the list is empty: check whether its download or export failed")]
    Empty,
    #[error(
        "all addresses of the list are in comments: remove the `#` or `;` before them, or choose another --format"
    )]
    OnlyComments,
    #[error(
        "the list is not UTF-8: save it as UTF-8, or convert it as with `iconv -f WINDOWS-1252 -t UTF-8`"
    )]
    NotUtf8,
    #[error(
        "the table has no header: add a first line that names the columns, such as address,duration,reason"
    )]
    MissingHeader,
    #[error("the file contains no {0}: choose another --format")]
    FormatMismatch(&'static str),
    #[error(
        "the file only defines variables of nft: load it with `nft -f`, and use what `nft list set` prints"
    )]
    OnlyVariables,
    #[error("the file contains no allowlist, but decisions or indicators of attacks")]
    NotAnAllowlist,
    #[error("the file is an allowlist of NetGuard: restore it with `allowlist add --from`")]
    AnAllowlist,
    #[error("the entries need more than the limit of {} MiB while they are read: use a shorter list{}", .0 >> 20, or_more_memory(.0 / MEMORY_FACTOR))]
    TooMuchMemory(usize),
    #[error("the gzip file, ZIP archive or workbook is damaged, cut off or encrypted: download it again")]
    Damaged,
    #[error("the file is {what}: {how}")]
    NotText { what: &'static str, how: &'static str },
    #[error("this is a web page or XML, such as a login page, and no list: check the URL and the secret")]
    WebPage,
    #[error("the JSON cannot be read ({0}): check whether it is complete")]
    Json(String),
    #[error(
        "the JSON has no list with a field such as `indicator`, `ip`, `domain` or `url`: check whether it is an error message, or name the field with --column"
    )]
    UnknownJson,
    #[error("this is not the format {0}: check the source, or choose another --format")]
    OtherFormat(FeedFormat),
    #[error("no entry can be read (line {line}: {why}): check whether this is a list, and its --format")]
    NoEntry { line: u32, why: String },
}
