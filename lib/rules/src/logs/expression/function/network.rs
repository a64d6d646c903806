//! Functions for addresses, networks and distances.

use super::{
    Arguments, Function,
    Kind::{Bool, Number, Text},
};
use crate::logs::expression::{
    scope::Scope,
    value::{Failure, Outcome, Value},
};
use netguard_core::net::Prefix;
use std::net::IpAddr;

/// Mean radius of the earth in kilometres.
const EARTH_RADIUS: f64 = 6_371.0;

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "IsIP",
        parameters: &[Text],
        optional: 0,
        result: Bool,
        is_pure: true,
        call: is_address,
    },
    Function { name: "IsIPV4", parameters: &[Text], optional: 0, result: Bool, is_pure: true, call: is_ipv4 },
    Function { name: "IsIPV6", parameters: &[Text], optional: 0, result: Bool, is_pure: true, call: is_ipv6 },
    Function {
        name: "IpInRange",
        parameters: &[Text, Text],
        optional: 0,
        result: Bool,
        is_pure: true,
        call: is_in_prefix,
    },
    Function {
        name: "IpToRange",
        parameters: &[Text, Text],
        optional: 0,
        result: Text,
        is_pure: true,
        call: prefix_of,
    },
    Function {
        name: "Distance",
        parameters: &[Text, Text, Text, Text],
        optional: 0,
        result: Number,
        is_pure: true,
        call: distance,
    },
];

pub(in crate::logs) fn parse_address(text: &str) -> Option<IpAddr> {
    text.parse().ok().map(|address: IpAddr| address.to_canonical())
}

fn is_address<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Bool(parse_address(&arguments.text(0)?).is_some()))
}

fn is_ipv4<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Bool(parse_address(&arguments.text(0)?).is_some_and(|address| address.is_ipv4())))
}

fn is_ipv6<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    Ok(Value::Bool(parse_address(&arguments.text(0)?).is_some_and(|address| address.is_ipv6())))
}

/// Parses a prefix. Bits after its length are ignored.
pub(in crate::logs) fn parse_prefix(text: &str) -> Option<Prefix> {
    let (address, length) = text.split_once('/')?;
    let (address, length) = (address.parse::<IpAddr>().ok()?, length.parse::<u8>().ok()?);
    let longest = if matches!(address, IpAddr::V4(_)) { 32 } else { 128 };
    (length <= longest).then(|| Prefix::containing(address, length))
}

/// Invalid addresses and prefixes result in false.
fn is_in_prefix<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (text, range) = (arguments.text(0)?, arguments.text(1)?);
    let is_in = parse_address(&text)
        .zip(parse_prefix(&range))
        .is_some_and(|(address, prefix)| prefix.contains(address));
    Ok(Value::Bool(is_in))
}

/// Returns the network of an address for a length such as `/64`. Returns an empty text for invalid arguments.
fn prefix_of<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let (address, length) = (arguments.text(0)?, arguments.text(1)?);
    let range = parse_prefix(&format!("{address}/{}", length.trim_start_matches('/')));
    Ok(Value::from(
        range.map(|range| format!("{}/{}", range.address(), range.prefix_len())).unwrap_or_default(),
    ))
}

/// Returns the distance between two places in kilometres (haversine formula). Returns 0 if one of them is unknown:
/// databases use latitude and longitude 0 for that.
fn distance<'a>(arguments: &mut Arguments<'a>, _: &Scope<'a>) -> Outcome<'a> {
    let mut degrees = |index| arguments.text(index)?.parse::<f64>().map_err(|_| Failure::Format);
    let (from, to) = ((degrees(0)?, degrees(1)?), (degrees(2)?, degrees(3)?));
    if from == (0.0, 0.0) || to == (0.0, 0.0) {
        return Ok(Value::Float(0.0));
    }
    let half_chord = |one: f64, other: f64| ((other - one).to_radians() / 2.0).sin().powi(2);
    let latitudes = from.0.to_radians().cos() * to.0.to_radians().cos();
    let square = half_chord(from.0, to.0) + latitudes * half_chord(from.1, to.1);
    Ok(Value::Float(2.0 * EARTH_RADIUS * square.sqrt().min(1.0).asin()))
}
