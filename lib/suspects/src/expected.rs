//! Peers and behaviours that an admin has marked as expected.

use crate::{RankedSign, Suspect, Suspects};
use netguard_core::{
    sign::{Sign, SignKind},
    time::Timestamp,
};
use std::net::{IpAddr, SocketAddr};

/// The most marks, which all fit into one answer.
pub const MAX_EXPECTED: usize = 1_000;
/// The mark for all that a host has listed on its first day until then, except certain signs.
pub const FIRST_DAY: &str = "first-day";
/// Separates the peer of a mark from its owner.
const BY: &str = " by ";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expected {
    pub reason: String,
    pub by: String,
    pub at: Timestamp,
}

/// A text that is neither a peer nor a kind of sign.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BadPeer;

impl Expected {
    /// Returns the text of a mark for one owner, or for all if that is empty.
    #[must_use]
    pub fn with_owner(peer: &str, owner: &str) -> String {
        if owner.is_empty() { peer.trim().to_owned() } else { format!("{}{BY}{owner}", peer.trim()) }
    }

    /// Returns a mark in its stored spelling: [`FIRST_DAY`], a peer, or a peer with an owner.
    ///
    /// Errors: it is none of these.
    pub fn normalise(text: &str) -> Result<String, BadPeer> {
        if text.trim().eq_ignore_ascii_case(FIRST_DAY) {
            return Ok(FIRST_DAY.to_owned());
        }
        let Some((peer, owner)) = text.split_once(BY) else { return Self::normalise_peer(text) };
        let owner = owner.trim();
        if !(1..=Sign::MAX_NAME).contains(&owner.len()) || !owner.bytes().all(|byte| byte.is_ascii_graphic())
        {
            return Err(BadPeer);
        }
        Ok(Self::with_owner(&Self::normalise_peer(peer)?, owner))
    }

    /// Returns an address or name, with or without a port, or a kind of sign, in the spelling of signs.
    pub(crate) fn normalise_peer(text: &str) -> Result<String, BadPeer> {
        let text = text.trim().trim_end_matches('.').to_ascii_lowercase();
        let address = text.parse().map(|it: IpAddr| it.to_canonical().to_string());
        if let Ok(address) = address.or_else(|_| text.parse().map(|it: SocketAddr| it.to_string())) {
            return Ok(address);
        }
        let name = without_port(&text);
        let is_name = (name.contains('.') || name != text)
            && name.len() <= Sign::MAX_NAME
            && name.contains(char::is_alphabetic)
            && name.split('.').all(|label| !label.is_empty() && !label.starts_with('-'))
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
        (is_name || SignKind::from_name(&text).is_some()).then_some(text).ok_or(BadPeer)
    }
}

impl RankedSign {
    /// Returns the narrowest marks that together make it expected. There are none for many peers without an owner.
    #[must_use]
    pub fn narrow_marks(&self) -> Vec<String> {
        if let Ok(peer) = Expected::normalise_peer(&self.sign.named_peer()) {
            return vec![peer];
        }
        let marks = self.owners.iter().map(|owner| Expected::with_owner(self.sign.kind.name(), owner.name()));
        marks.filter_map(|mark| Expected::normalise(&mark).ok()).collect()
    }
}

fn without_port(peer: &str) -> &str {
    let split = peer
        .rsplit_once(':')
        .filter(|(_, port)| port.parse::<u16>().is_ok() && peer.parse::<IpAddr>().is_err());
    split.map_or(peer, |(address, _)| address.trim_matches(['[', ']']))
}

/// Iterates over the peers of the marks that match a sign.
fn texts_of(sign: &Sign) -> impl Iterator<Item = String> {
    let texts = [&sign.peer, without_port(&sign.peer), &sign.named_peer(), &sign.name, sign.kind.name()]
        .map(str::to_ascii_lowercase);
    // Each scan begins as this kind.
    texts.into_iter().chain((sign.kind == SignKind::ManyPeers).then(|| SignKind::Scan.name().to_owned()))
}

impl Suspects {
    /// Iterates over the marks with this text, of a host and of all hosts.
    fn marks(&self, host: &str, text: &str) -> impl Iterator<Item = &Expected> {
        [host, ""].into_iter().filter_map(|host| self.expected.get(&(host.to_owned(), text.to_owned())))
    }

    /// Whether a mark without an owner names the peer or the kind of a sign.
    pub(crate) fn is_expected(&self, host: &str, sign: &Sign) -> bool {
        !self.expected.is_empty() && texts_of(sign).any(|text| self.marks(host, &text).next().is_some())
    }

    /// Returns when a sign was last confirmed as one of its host's first day.
    pub(crate) fn confirmed_at(&self, host: &str, suspect: &Suspect, sign: &Sign) -> Option<Timestamp> {
        let at = self.marks(host, FIRST_DAY).map(|mark| mark.at).max()?;
        (!sign.is_certain() && suspect.is_of_first_day(sign) && suspect.listed_at(sign) <= at).then_some(at)
    }

    /// Whether a sign is expected, whatever its owner is.
    pub(crate) fn is_expected_of_all(&self, host: &str, suspect: &Suspect, sign: &Sign) -> bool {
        self.is_expected(host, sign)
            || !sign.peer.is_empty() && self.confirmed_at(host, suspect, sign).is_some()
    }

    /// Iterates over the owners of the marks for a peer or kind.
    pub(crate) fn expected_owners(&self, host: &str, peer: &str) -> impl Iterator<Item = String> {
        [host, ""].into_iter().filter(|_| !self.expected.is_empty()).flat_map(move |host| {
            let prefix = format!("{peer}{BY}");
            let following = self.expected.range((host.to_owned(), prefix.clone())..);
            following.map_while(move |((of, text), _)| {
                text.strip_prefix(&prefix).filter(|_| of == host).map(str::to_owned)
            })
        })
    }

    pub(crate) fn owners_expected_for(&self, host: &str, sign: &Sign) -> Vec<String> {
        texts_of(sign).flat_map(|text| Vec::from_iter(self.expected_owners(host, &text))).collect()
    }

    /// Returns the number of signs that a mark would match, whatever other marks there are.
    #[must_use]
    pub fn count_matches(&self, host: &str, text: &str, now: Timestamp) -> usize {
        let unmarked = Self { expected: Default::default(), ..self.clone() };
        let mut marked = unmarked.clone();
        let mark = Expected { reason: String::new(), by: String::new(), at: now };
        marked.expected.insert_mut((host.to_owned(), text.to_owned()), mark);
        let matches = |name: &String| {
            let left = marked.rank(name, now).signs;
            let is_matched = |it: &&RankedSign| left.iter().all(|other| other.sign != it.sign);
            unmarked.rank(name, now).signs.iter().filter(is_matched).count()
        };
        self.hosts.keys().filter(|name| host.is_empty() || *name == host).map(matches).sum()
    }

    /// Makes the reasons of a host's alert expected. One without a narrow mark is only removed, and so can return.
    pub fn excuse(&mut self, host: &str, mark: &Expected) {
        for reason in self.rank(host, mark.at).reasons() {
            let texts = reason.narrow_marks();
            let is_marked = !texts.is_empty() && self.expected.size() + texts.len() <= MAX_EXPECTED;
            if is_marked {
                texts
                    .into_iter()
                    .for_each(|text| self.expected.insert_mut((host.to_owned(), text), mark.clone()));
            } else if let Some(suspect) = self.hosts.get_mut(host) {
                suspect.signs.retain(|sign| !crate::is_same(sign, &reason.sign));
            }
        }
    }
}
