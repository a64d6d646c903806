//! The settings of a feed as people give and see them.

use netguard_core::feed::{FeedAction, FeedSettings, Provider};
use netguard_feeds::{check_url, provider_of, shown_url};
use netguard_intel::{CATALOGUE, Indicator, KnownFeed};
use netguard_proto::v1;
use std::collections::BTreeSet;

/// The shortest interval in seconds, that which publishers of the catalogue permit, and the longest.
const SHORTEST: u64 = 60;
const SHORTEST_IN_CATALOGUE: u64 = 3_600;
const LONGEST: u64 = 30 * 86_400;

/// Returns the settings of a feed. What is not given stays as it is `known`, or has the value of the catalogue or the default.
///
/// Errors: what to correct.
pub(crate) fn merge(
    name: &str,
    known: Option<&FeedSettings>,
    given: v1::FeedSettings,
    has_file: bool,
) -> Result<FeedSettings, String> {
    let mut base = match (known, KnownFeed::named(name)) {
        (Some(known), _) => known.clone(),
        (None, _) if has_file || !given.urls.is_empty() => FeedSettings {
            action: KnownFeed::named(name).map(|it| it.action).unwrap_or_default(),
            ..FeedSettings::default()
        },
        (None, Some(listed)) => listed.settings(),
        (None, None) => {
            let names: Vec<&str> = CATALOGUE.iter().map(|feed| feed.name).collect();
            return Err(format!(
                "give a URL or a file, or name a feed of the catalogue: {}",
                names.join(", ")
            ));
        }
    };
    if has_file {
        (base.provider, base.urls, base.secret) = (Provider::Upload, given.urls, None);
    } else if let Some(url) = given.urls.first().filter(|_| given.urls != base.urls) {
        (base.provider, base.urls) = (provider_of(url), given.urls);
    }
    // The ledger refuses more than 100.
    let percent = |number: u32| u8::try_from(number).unwrap_or(u8::MAX);
    let settings = FeedSettings {
        provider: given.provider.map_or(Ok(base.provider), |text| text.parse())?,
        format: given.format.map_or(Ok(base.format), |text| text.parse())?,
        action: given.action.map_or(Ok(base.action), |text| text.parse())?,
        every_seconds: given.every_seconds.unwrap_or(base.every_seconds),
        confidence: given.confidence.map(percent).or(base.confidence),
        reliability: given.reliability.map_or(base.reliability, percent),
        secret: given.secret.or(base.secret).filter(|secret| !secret.is_empty()),
        allow_private: given.allow_private.unwrap_or(base.allow_private),
        allow_reserved: given.allow_reserved.unwrap_or(base.allow_reserved),
        column: given.column.or(base.column).filter(|column| !column.is_empty()),
        lifetime_days: given
            .lifetime_days
            .map(|days| u16::try_from(days).unwrap_or(u16::MAX))
            .or(base.lifetime_days)
            .filter(|days| *days > 0),
        exceptions: exceptions(base.exceptions, &given.except, &given.unexcept)?,
        urls: base.urls,
    };
    settings.urls.iter().try_for_each(|url| check_url(url, settings.allow_private))?;
    let shortest = if in_catalogue(&settings).is_some() { SHORTEST_IN_CATALOGUE } else { SHORTEST };
    if !(shortest..=LONGEST).contains(&settings.every_seconds) {
        return Err(format!("the interval of this feed is between {}m and 30d", shortest / 60));
    }
    if known.is_some_and(|it| it.action == FeedAction::List)
        && settings.action != FeedAction::List
        && !has_file
    {
        return Err(
            "a list has networks that no threat feed may have: remove it, and add it again with this action"
                .to_owned(),
        );
    }
    let is_read_otherwise = known.is_some_and(|it| {
        (it.format, it.allow_reserved, &it.column)
            != (settings.format, settings.allow_reserved, &settings.column)
    });
    match (settings.provider == Provider::Upload, has_file) {
        (true, false) if is_read_otherwise => {
            Err("this changes how the file is read: add the file again with it".to_owned())
        }
        (false, true) => Err("a file has no provider".to_owned()),
        _ => Ok(settings),
    }
}

fn exceptions(known: Vec<String>, added: &[String], removed: &[String]) -> Result<Vec<String>, String> {
    let parse = |text: &String| {
        Indicator::parse(text)
            .map(|it| it.written())
            .ok_or_else(|| format!("`{text:.100}` is no address, network, name or URL"))
    };
    let mut all = BTreeSet::from_iter(known);
    for text in removed {
        all.remove(&parse(text)?);
    }
    for text in added {
        all.insert(parse(text)?);
    }
    Ok(all.into_iter().collect())
}

/// Returns the feed of the catalogue that these settings fetch.
pub(crate) fn in_catalogue(settings: &FeedSettings) -> Option<&'static KnownFeed> {
    CATALOGUE.iter().find(|listed| listed.urls == settings.urls)
}

/// Returns the settings without the keys that their URLs may contain.
pub(crate) fn shown(settings: &FeedSettings) -> v1::FeedSettings {
    v1::FeedSettings {
        provider: Some(settings.provider.to_string()),
        urls: settings.urls.iter().map(|url| shown_url(url)).collect(),
        format: Some(settings.format.to_string()),
        every_seconds: (settings.provider != Provider::Upload).then_some(settings.every_seconds),
        confidence: settings.confidence.map(u32::from),
        reliability: Some(settings.reliability.into()),
        action: Some(settings.action.to_string()),
        secret: settings.secret.clone(),
        allow_private: Some(settings.allow_private),
        allow_reserved: Some(settings.allow_reserved),
        column: settings.column.clone(),
        lifetime_days: settings.lifetime_days.map(u32::from),
        except: settings.exceptions.clone(),
        unexcept: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_enough_for_each_feed_of_the_catalogue() {
        for listed in CATALOGUE {
            let settings = merge(listed.name, None, v1::FeedSettings::default(), false).unwrap();
            assert_eq!((in_catalogue(&settings), &settings), (Some(listed), &listed.settings()));
            let hasty = v1::FeedSettings { every_seconds: Some(60), ..v1::FeedSettings::default() };
            assert!(merge(listed.name, Some(&settings), hasty, false).unwrap_err().contains("60m"));
        }
        assert!(
            merge("spamhaus", None, v1::FeedSettings::default(), false)
                .unwrap_err()
                .contains("spamhaus-drop")
        );
    }

    #[test]
    fn the_key_of_the_catalogue_does_not_go_to_another_url() {
        let given =
            v1::FeedSettings { urls: vec!["https://lists.example/a".into()], ..v1::FeedSettings::default() };
        assert_eq!(merge("urlhaus", None, given, false).unwrap().secret, None);
    }
}
