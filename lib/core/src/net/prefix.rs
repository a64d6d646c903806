//! IP prefixes and addresses in one canonical form.

use ipnet::{IpNet, Ipv4Net, Ipv6Net};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use std::{
    borrow::Cow,
    fmt,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    str::FromStr,
};

/// An IP prefix. Host bits are zero, and IPv4-mapped IPv6 prefixes are converted to IPv4.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prefix(IpNet);

impl Prefix {
    /// Returns the prefix of a single address: /32 or /128.
    #[must_use]
    pub fn host(address: IpAddr) -> Self {
        Self(IpNet::from(canonical(address)))
    }

    /// Returns the prefix of `len` bits that contains `address`. Larger values of `len` than the address
    /// family has mean the whole address.
    #[must_use]
    pub fn containing(address: IpAddr, len: u8) -> Self {
        let net = match canonical(address) {
            IpAddr::V4(address) => IpNet::V4(Ipv4Net::new_assert(address, len.min(32)).trunc()),
            IpAddr::V6(address) => IpNet::V6(Ipv6Net::new_assert(address, len.min(128)).trunc()),
        };
        Self(net)
    }

    #[must_use]
    pub fn address(&self) -> IpAddr {
        self.0.network()
    }

    /// Returns the last address of the prefix.
    #[must_use]
    pub fn last_address(&self) -> IpAddr {
        self.0.broadcast()
    }

    #[must_use]
    pub fn prefix_len(&self) -> u8 {
        self.0.prefix_len()
    }

    #[must_use]
    pub fn is_host(&self) -> bool {
        self.0.prefix_len() == self.0.max_prefix_len()
    }

    #[must_use]
    pub fn is_ipv4(&self) -> bool {
        matches!(self.0, IpNet::V4(_))
    }

    #[must_use]
    #[inline]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&canonical(address))
    }

    /// Returns whether the two prefixes have an address in common.
    #[must_use]
    pub fn overlaps(&self, other: &Self) -> bool {
        self.0.contains(&other.0) || other.0.contains(&self.0)
    }

    /// Returns the fewest prefixes that cover this one except for `holes`, in order.
    #[must_use]
    pub fn without(self, holes: &[Self]) -> Vec<Self> {
        let holes: Vec<Self> = holes.iter().copied().filter(|hole| hole.overlaps(&self)).collect();
        if holes.is_empty() {
            return vec![self];
        }
        if holes.iter().any(|hole| hole.prefix_len() <= self.prefix_len()) {
            return Vec::new();
        }
        let halves =
            [self.address(), self.last_address()].map(|end| Self::containing(end, self.prefix_len() + 1));
        halves.into_iter().flat_map(|half| half.without(&holes)).collect()
    }
}

impl fmt::Display for Prefix {
    /// Writes a single address without a length, as nftables does, and any other prefix with its length.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_host() { f.pad(&self.address().to_string()) } else { f.pad(&self.0.to_string()) }
    }
}

impl Serialize for Prefix {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            self.0.serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Prefix {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return String::deserialize(deserializer)?.parse().map_err(D::Error::custom);
        }
        IpNet::deserialize(deserializer)?.try_into().map_err(D::Error::custom)
    }
}

impl JsonSchema for Prefix {
    fn schema_name() -> Cow<'static, str> {
        "Prefix".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "An address or a prefix: 192.0.2.1, 192.0.2.0/24, 2001:db8::/32. Host bits are zero."
        })
    }
}

impl From<Prefix> for IpNet {
    fn from(prefix: Prefix) -> Self {
        prefix.0
    }
}

impl TryFrom<IpNet> for Prefix {
    type Error = PrefixError;

    /// Errors: [`PrefixError::HostBits`] if bits after the prefix length are set,
    /// [`PrefixError::MappedTooWide`] if the prefix contains both IPv4-mapped and other addresses.
    fn try_from(net: IpNet) -> Result<Self, PrefixError> {
        if net != net.trunc() {
            return Err(PrefixError::HostBits { wanted: net.trunc().to_string() });
        }
        let IpNet::V6(v6) = net else { return Ok(Self(net)) };
        let mapped: Ipv6Net = Ipv6Net::new_assert(Ipv4Addr::UNSPECIFIED.to_ipv6_mapped(), 96);
        if !mapped.contains(&v6) {
            return Ok(Self(net));
        }
        let IpAddr::V4(address) = canonical(IpAddr::V6(v6.network())) else {
            return Err(PrefixError::MappedTooWide);
        };
        Ok(Self(IpNet::V4(Ipv4Net::new_assert(address, v6.prefix_len() - 96))))
    }
}

impl FromStr for Prefix {
    type Err = PrefixError;

    /// Parses `192.0.2.1`, `192.0.2.0/24`, `2001:db8::1` and `2001:db8::/32`.
    ///
    /// Errors: see [`PrefixError`]. Nothing is rounded or guessed.
    fn from_str(text: &str) -> Result<Self, PrefixError> {
        let Some((address, len)) = text.split_once('/') else {
            return Ok(Self::host(parse_address(text)?));
        };
        let raw: IpAddr = parse_strict(address)?;
        let canonical_len = len.bytes().all(|b| b.is_ascii_digit()) && (len == "0" || !len.starts_with('0'));
        let len: u8 = if canonical_len {
            len.parse().map_err(|_| PrefixError::Length)?
        } else {
            return Err(PrefixError::Length);
        };
        let net = IpNet::new(raw, len).map_err(|_| PrefixError::Length)?;
        Self::try_from(net)
    }
}

/// Parses an address strictly. An IPv4-mapped IPv6 address is returned as IPv4.
///
/// Errors: [`PrefixError::Zone`] for an address with a zone id, [`PrefixError::Address`] for anything else
/// that is neither four decimal numbers without leading zeros nor a text form of RFC 4291.
pub fn parse_address(text: &str) -> Result<IpAddr, PrefixError> {
    parse_strict(text).map(canonical)
}

fn parse_strict(text: &str) -> Result<IpAddr, PrefixError> {
    if text.contains('%') {
        return Err(PrefixError::Zone);
    }
    // The standard library rejects leading zeros, hexadecimal and short forms. RFC 6943 section 3.1.1
    // explains why they are dangerous.
    text.parse().map_err(|_| PrefixError::Address)
}

/// Returns the canonical form of an address: IPv4-mapped IPv6 becomes IPv4, any other address stays the same.
#[must_use]
#[inline]
pub fn canonical(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V4(_) => address,
        IpAddr::V6(v6) => v6.to_ipv4_mapped().map_or(address, IpAddr::V4),
    }
}

/// Returns an address as a number. An IPv4 address has the number of its IPv4-mapped IPv6 address
/// (`::ffff:0:0/96`, RFC 4291 section 2.5.5.2).
#[inline]
pub fn address_to_number(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => u128::from(address.to_ipv6_mapped()),
        IpAddr::V6(address) => u128::from(address),
    }
}

/// Returns the address with this number; the inverse of [`address_to_number`].
#[inline]
pub fn address_from_number(number: u128) -> IpAddr {
    canonical(IpAddr::V6(number.into()))
}

/// Returns the IPv4 address embedded in a transition address: IPv4-mapped (RFC 4291), NAT64 `64:ff9b::/96`
/// (RFC 6052), 6to4 `2002::/16` (RFC 3056), or the client address of Teredo `2001::/32`, whose bits are
/// inverted (RFC 4380).
#[must_use]
pub fn embedded_ipv4(address: Ipv6Addr) -> Option<Ipv4Addr> {
    let segments = address.segments();
    let join = |high: u16, low: u16| Ipv4Addr::from((u32::from(high) << 16) | u32::from(low));
    match segments {
        [0, 0, 0, 0, 0, 0xffff, high, low]
        | [0x64, 0xff9b, 0, 0, 0, 0, high, low]
        | [0x2002, high, low, ..] => Some(join(high, low)),
        [0x2001, 0, _, _, _, _, high, low] => Some(join(!high, !low)),
        _ => None,
    }
}

/// Why a text is not an address or prefix.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PrefixError {
    #[error("not an address: write IPv4 as four decimal numbers without leading zeros, IPv6 as in RFC 4291")]
    Address,
    #[error("an address with a zone id is only valid on one host: remove '%' and what follows it")]
    Zone,
    #[error("not a prefix length: 0 to 32 for IPv4, 0 to 128 for IPv6, in decimal")]
    Length,
    #[error("bits past the prefix length are set: did you mean {wanted}?")]
    HostBits { wanted: String },
    #[error("the prefix contains IPv4-mapped and other addresses: write the IPv4 prefix instead")]
    MappedTooWide,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_strict_forms_of_prefixes_are_accepted() {
        let parse = |text: &str| text.parse::<Prefix>().map(|p| p.to_string());
        assert_eq!(parse("192.0.2.1").as_deref(), Ok("192.0.2.1"));
        assert_eq!(parse("192.0.2.0/24").as_deref(), Ok("192.0.2.0/24"));
        assert_eq!(parse("::ffff:10.0.0.1").as_deref(), Ok("10.0.0.1"));
        assert_eq!(parse("::ffff:10.0.0.0/104").as_deref(), Ok("10.0.0.0/8"));
        assert_eq!(parse("2001:db8::/32").as_deref(), Ok("2001:db8::/32"));
        for bad in
            ["010.0.0.1", "1.2.3", "0x7f.1", "", " 1.2.3.4", "1.2.3.4 ", "1.2.3.4.5", "256.1.1.1", "::g"]
        {
            assert_eq!(parse(bad), Err(PrefixError::Address), "{bad:?}");
        }
        for bad in
            ["1.2.3.4/33", "::/129", "1.2.3.4/", "1.2.3.0/024", "1.2.3.0/+24", "1.2.3.4/-1", "1.0.0.0/8/8"]
        {
            assert_eq!(parse(bad), Err(PrefixError::Length), "{bad:?}");
        }
        assert_eq!(parse("1.2.3.4/0"), Err(PrefixError::HostBits { wanted: "0.0.0.0/0".into() }));
        assert_eq!(parse("10.0.0.1/8"), Err(PrefixError::HostBits { wanted: "10.0.0.0/8".into() }));
        assert_eq!(parse("fe80::1%eth0"), Err(PrefixError::Zone));
    }

    #[test]
    fn transition_addresses_carry_their_ipv4() {
        for text in ["::ffff:10.0.0.1", "64:ff9b::a00:1", "2002:a00:1::", "2001:0:1:2:3:4:f5ff:fffe"] {
            assert_eq!(embedded_ipv4(text.parse().unwrap()), Some(Ipv4Addr::new(10, 0, 0, 1)), "{text}");
        }
        assert_eq!(embedded_ipv4("2001:db8::1".parse().unwrap()), None);
    }
}
