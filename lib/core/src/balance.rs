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
    /// It is a success.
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
    FirstLogin = "first_login", Logins, 0, Never, "accepted login";
    Login = "login", Logins, 0, Never, "accepted login, not the day's first of its account";
    Name = "name", Logins, 25_000, Once, "refused login under a new name";
    Password = "password", Logins, 12_000, Always, "refused login with a further password";
    Job = "job", Logins, 12_000, ForStrangers, "refused login at SSH at the pace of a job";
    Keys = "keys", Logins, 8_000, ForStrangers, "refused login again, with keys or an unknown name";
    RootKeys = "root_keys", Logins, 4_000, ForStrangers, "refused keys of root again within a minute";
    QuickKeys = "quick_keys", Logins, 1_500, ForStrangers, "refused keys of another account again within a minute";
    Program = "program", Logins, 10_000, Once, "refused login under a new name at a database, SIP, MQTT or HTTP Basic";
    Post = "post", Logins, 10_000, Always, "refused login at a website";
    TimedPost = "timed_post", Logins, 10_000, ForStrangers, "refused login at a website on a timer";
    UnclearPost = "unclear_post", Logins, 3_000, Always, "post to a login that may have been refused";
    Secret = "secret", Probes, 50_000, Always, "request for a secret, or with an exploit";
    SecretAgain = "secret_again", Probes, 34_000, Always, "secret or exploit again within two minutes";
    LinkedSecret = "linked_secret", Probes, 34_000, Always, "secret or exploit with a referrer";
    Application = "application", Probes, 25_000, Once, "missing application such as /phpmyadmin";
    Script = "script", Probes, 25_000, Once, "missing script, archive or admin page within two minutes of another";
    Call = "call", Probes, 20_000, Always, "post to xmlrpc.php";
    Doubtful = "doubtful", Probes, 12_000, Once, "missing application or script with a referrer, or a likely one";
    Repeat = "repeat", Probes, 8_000, Always, "missing application again, more than once a second";
    DeadLink = "dead_link", Probes, 4_000, Once, "missing script, archive or admin page by itself";
    Minor = "minor", Probes, 1_000, Always, "redirected script by itself, a listed word deep in a missing path, or another answer of xmlrpc.php";
}

impl Class {
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|class| class.price().name == name)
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
