//! The built-in ranges and names that no feed may list.

/// From IANA's registries of special-purpose addresses (RFC 6890), like [`PRIVATE`].
pub(super) const RESERVED: &str = "
    0.0.0.0/8 127.0.0.0/8 169.254.0.0/16 192.0.0.0/24 224.0.0.0/3 fe80::/10 ff00::/8";

pub(super) const PRIVATE: &str = "
    10.0.0.0/8 100.64.0.0/10 172.16.0.0/12 192.168.0.0/16 192.0.2.0/24 198.18.0.0/15 198.51.100.0/24
    203.0.113.0/24 fc00::/7 2001:2::/48 2001:db8::/32 3fff::/20";

/// The large public resolvers, then the root servers of IANA's root hints. MISP's list of 63,000 open resolvers is not
/// used, since anybody can run one.
pub(super) const DNS: &str = "
    1.1.1.1 1.0.0.1 1.1.1.2 1.0.0.2 1.1.1.3 1.0.0.3 8.8.8.8 8.8.4.4 9.9.9.9 9.9.9.10 9.9.9.11
    149.112.112.112 149.112.112.10 149.112.112.11 208.67.222.222 208.67.220.220 208.67.222.123
    208.67.220.123 94.140.14.14 94.140.15.15 185.228.168.9 185.228.169.9 76.76.2.0 76.76.10.0 64.6.64.6
    64.6.65.6 8.26.56.26 8.20.247.20 4.2.2.1 4.2.2.2 77.88.8.8 77.88.8.1 223.5.5.5 223.6.6.6 114.114.114.114
    119.29.29.29 2001:4860:4860::8888 2001:4860:4860::8844 2620:fe::fe 2620:fe::9 2620:119:35::35
    2620:119:53::53 2a10:50c0::ad1:ff 2a10:50c0::ad2:ff

    198.41.0.4 2001:503:ba3e::2:30 170.247.170.2 2801:1b8:10::b 192.33.4.12 2001:500:2::c 199.7.91.13
    2001:500:2d::d 192.203.230.10 2001:500:a8::e 192.5.5.241 2001:500:2f::f 192.112.36.4 2001:500:12::d0d
    198.97.190.53 2001:500:1::53 192.36.148.17 2001:7fe::53 192.58.128.30 2001:503:c27::2:30 193.0.14.129
    2001:7fd::1 199.7.83.42 2001:500:9f::42 202.12.27.33 2001:dc3::35";

/// The large networks of Akamai's edges, from MISP's warning lists (CC0), without those in which it rents out servers.
/// A feed may not list them, but their own attacks count like any other.
pub(super) const AKAMAI: &str = "
    2.16.0.0/13 23.0.0.0/12 23.32.0.0/11 23.64.0.0/14 23.72.0.0/13 23.192.0.0/11 92.122.0.0/15 95.100.0.0/15
    96.6.0.0/15 96.16.0.0/15 184.24.0.0/13 184.50.0.0/15 184.84.0.0/14 2a02:26f0::/32";

/// A name below one of these belongs to one customer, and may be listed.
pub(super) const CDN_NAMES: &[&str] = &[
    "akamai.net",
    "akamaiedge.net",
    "akamaihd.net",
    "amazonaws.com",
    "azureedge.net",
    "cloudflare.com",
    "cloudflare.net",
    "cloudfront.net",
    "edgekey.net",
    "fastly.net",
];

pub(super) const DNS_NAMES: &[&str] =
    &["cloudflare-dns.com", "dns.google", "dns.quad9.net", "one.one.one.one", "root-servers.net"];

/// The networks of GitHub, which public lists often contain.
pub(super) const SHARED: &str = "
    140.82.112.0/20 143.55.64.0/20 185.199.108.0/22 192.30.252.0/22 2606:50c0::/32 2a0a:a440::/29";

/// Sites that host the content of anybody, and those from which servers get their software.
pub(super) const SHARED_NAMES: &str = "
    github.com api.github.com gist.github.com codeload.github.com raw.githubusercontent.com objects.githubusercontent.com
    gist.githubusercontent.com gitlab.com bitbucket.org sourceforge.net
    google.com docs.google.com drive.google.com sites.google.com script.google.com accounts.google.com mail.google.com
    play.google.com dl.google.com storage.googleapis.com firebasestorage.googleapis.com googleapis.com gstatic.com
    googleusercontent.com gmail.com youtube.com youtu.be
    microsoft.com graph.microsoft.com microsoftonline.com login.microsoftonline.com live.com onedrive.live.com 1drv.ms
    office.com office365.com outlook.com sharepoint.com azure.com windows.net windowsupdate.com bing.com
    apple.com icloud.com amazon.com aws.amazon.com yahoo.com yandex.ru mail.ru baidu.com qq.com aliyuncs.com
    facebook.com instagram.com whatsapp.com twitter.com x.com t.co linkedin.com reddit.com tiktok.com wikipedia.org
    discord.com discordapp.com cdn.discordapp.com telegram.org api.telegram.org t.me slack.com zoom.us
    dropbox.com dropboxusercontent.com dl.dropboxusercontent.com box.com pastebin.com archive.org bit.ly tinyurl.com
    wordpress.com wordpress.org medium.com paypal.com stripe.com adobe.com mozilla.org jsdelivr.net cdn.jsdelivr.net
    debian.org ubuntu.com redhat.com fedoraproject.org kernel.org python.org docker.com letsencrypt.org digicert.com ntp.org";
