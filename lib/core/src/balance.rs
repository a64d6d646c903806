//! The prices of failed tries. Sensors report each try by its class, and judges add up the balance of each source and service.

use serde::{Deserialize, Serialize};

/// The points at which a service closes for a stranger, and for a user.
pub const LIMIT: u64 = 100;
pub const USER_LIMIT: u64 = 300;
/// The points for a visit with a browser, and for each account to which the source logs in.
pub const CREDIT: u64 = 100;
/// Most accounts that earn credit.
pub const MAX_ACCOUNTS: u16 = 10;
/// Number of refusals that one login can explain besides those of its own account.
pub const EXPLAINED_TRIES: u16 = 4;
/// Logins whose account is not known have this object.
pub const NO_ACCOUNT: u32 = 0;
/// Posts whose outcome is not known have this object, so that the pages after them clear no certain refusal.
pub const UNCLEAR_POSTS: u32 = 1 << 30;
/// Number of refused passwords of a source at a service that are forgiven within a day without proof of a login. With the
/// limit, the credit and the tries between blocks, an unknown client stays below 50 guesses, and below 200 at mail.
pub const FORGIVEN_A_DAY: u16 = 20;
pub const FORGIVEN_A_DAY_AT_MAIL: u16 = 110;

/// What a balance adds up. Each belongs to a kind, whose settings it follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Tries {
    Logins,
    Probes,
}

/// When an entry adds its points.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Counts {
    Always,
    /// Once for each object, on however many hosts.
    Once,
    /// Not for users, whose jobs and monitors may have outdated credentials.
    ForStrangers,
    /// It is a success, or only informs the judge.
    Never,
}

#[derive(Debug, Clone, Copy)]
pub struct Price {
    /// Identifies the class on the wire.
    pub name: &'static str,
    pub tries: Tries,
    pub points_milli: u64,
    pub counts: Counts,
    pub words: &'static str,
}

macro_rules! prices {
    ($($class:ident = $name:literal, $tries:ident, $milli:literal, $counts:ident, $words:literal;)*) => {
        /// What a source did at a service. Successes are first.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Class { $($class),* }

        impl Class {
            pub const ALL: &'static [Self] = &[$(Self::$class),*];

            #[must_use]
            pub const fn price(self) -> Price {
                match self {
                    $(Self::$class => Price { name: $name, tries: Tries::$tries, points_milli: $milli, counts: Counts::$counts, words: $words }),*
                }
            }
        }
    };
}

prices! {
    Accounts = "accounts", Logins, 0, Never, "account in use";
    KnownName = "known_name", Logins, 0, Never, "name of an account in use";
    FailedName = "failed_name", Logins, 0, Never, "name that was refused to a source of another judge";
    FirstLogin = "first_login", Logins, 0, Never, "accepted login";
    Login = "login", Logins, 0, Never, "accepted login, not the day's first of its account";
    LikelyLogin = "likely_login", Logins, 0, Never, "request that suggests an accepted login";
    SharedName = "shared_name", Logins, 70_000, Once, "refused login under a new name with which three other unknown clients have failed";
    Name = "name", Logins, 25_000, Once, "refused login under a new name";
    Password = "password", Logins, 12_000, Always, "refused login with a further password";
    Job = "job", Logins, 12_000, ForStrangers, "refused login at SSH at the pace of a job";
    Retry = "retry", Logins, 12_000, ForStrangers, "retry at mail, FTP or HTTP Basic beyond the daily allowance";
    Program = "program", Logins, 10_000, Once, "refused login under a new name at a database, SIP, MQTT or HTTP Basic";
    Post = "post", Logins, 10_000, Always, "refused login at a website";
    TimedPost = "timed_post", Logins, 10_000, ForStrangers, "refused login at a website on a timer";
    Keys = "keys", Logins, 10_000, ForStrangers, "refused login again, with keys or an unknown name";
    RootKeys = "root_keys", Logins, 4_000, ForStrangers, "refused keys of root again within a minute";
    UnclearPost = "unclear_post", Logins, 4_000, Always, "post to a login that may have been refused";
    QuickKeys = "quick_keys", Logins, 1_500, ForStrangers, "refused keys of another account again within a minute";
    Attack = "attack", Probes, 100_000, Always, "request for a secret, or with an exploit, that no browser can have sent";
    Secret = "secret", Probes, 50_000, Always, "any other request for a secret, with an exploit, or with the name of a scanner";
    Application = "application", Probes, 25_000, Once, "missing application such as /phpmyadmin";
    Script = "script", Probes, 25_000, Once, "missing script, archive or admin page within two minutes of another";
    Call = "call", Probes, 25_000, Always, "post to xmlrpc.php";
    Doubtful = "doubtful", Probes, 12_000, Always, "probe that may be a reload, a search or a real page";
    DeadLink = "dead_link", Probes, 4_000, Once, "missing script, archive or admin page by itself";
    Minor = "minor", Probes, 1_000, Always, "redirected script by itself, a listed word deep in a missing path, or another answer of xmlrpc.php";
}

impl Class {
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            // Spools and archives of 0.5.0 have these.
            "linked_secret" => Some(Self::Secret),
            "secret_again" | "repeat" => Some(Self::Doubtful),
            _ => Self::ALL.iter().copied().find(|class| class.price().name == name),
        }
    }

    /// Whether its entries are about a name, and change no failure score.
    #[must_use]
    pub const fn is_about_name(self) -> bool {
        matches!(self, Self::KnownName | Self::FailedName)
    }

    #[must_use]
    pub const fn is_failure(self) -> bool {
        !matches!(self.price().counts, Counts::Never)
    }
}

/// Tries or successes of one class.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub class: Class,
    /// The port of the service.
    pub port: u16,
    /// A digest of the account or the path. For [`Class::Accounts`], their number.
    pub object: u32,
    pub count: u16,
}

/// The part of a name's digest by which judges compare the names of different sources. It is the same in any domain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct CommonName(u32);

impl CommonName {
    /// Of the million values, the names of bots take a few in a hundred. Many texts share each value.
    const BITS: u32 = 0xf_ffff;
    const MARK: u32 = 1 << 31;

    #[must_use]
    pub const fn of_digest(digest: u32) -> Self {
        Self(digest & Self::BITS)
    }

    /// Returns `None` for the object of a text that does not look like a name.
    #[must_use]
    pub const fn of_object(object: u32) -> Option<Self> {
        if object & Self::MARK == 0 { None } else { Some(Self::of_digest(object)) }
    }

    /// Returns the object of this name in a domain, of whose digest ten bits are used.
    #[must_use]
    pub const fn object(self, domain: u32) -> u32 {
        Self::MARK | (domain & 0x3ff) << Self::BITS.count_ones() | self.0
    }
}

/// Returns thousandths as points, with a tenth if they have one.
#[must_use]
pub fn format_points(milli: u64) -> String {
    match milli % 1_000 / 100 {
        0 => (milli / 1_000).to_string(),
        tenths => format!("{}.{tenths}", milli / 1_000),
    }
}

/// Renders the prices for the manual, with one row for each number of points.
#[must_use]
pub fn prices_markdown() -> String {
    let mut table = String::from("| points | for each |\n|---|---|\n");
    let prices: Vec<Price> =
        Class::ALL.iter().filter(|class| class.is_failure()).map(|class| class.price()).collect();
    for equal in prices.chunk_by(|one, next| one.points_milli == next.points_milli) {
        let mark =
            |price: &Price| if price.counts == Counts::ForStrangers { " (free for users)" } else { "" };
        let words: Vec<String> = equal.iter().map(|price| [price.words, mark(price)].concat()).collect();
        table += &format!("| {} | {} |\n", format_points(equal[0].points_milli), words.join("; "));
    }
    table
}
