//! Parts that several pages share.

mod actor;
mod alerts;
mod attacks;
mod badge;
mod chart;
mod conversations;
mod decisions;
mod export;
mod list;
mod listings;
mod menu;
mod missing;
mod numbers;
mod page;
mod range;
mod ranking;
mod remedies;
mod services;
mod settings;
mod table;
mod tile;
mod view;

pub(crate) use crate::{
    link::{explain_link, link},
    moment::{Moment, format_length},
    shell::shell,
};
pub(crate) use actor::{activity, actor};
pub(crate) use alerts::{alert_title, is_of_honeytoken};
pub(crate) use attacks::{
    DECISIONS, Ranks, Shown, attack, attack_title, attacked_hosts, country, describe, latest_attacks,
    location, location_credit, selection,
};
pub(crate) use badge::{Tone, active_badge, badge, decision_end, has_ended, state, state_badge};
pub(crate) use chart::{Bar, Chart, Daily, Series, chart, millionths};
pub(crate) use conversations::{
    Talks, affected_peers, agent_address, central_address, count_once, data_size, host_names, recent_flows,
};
pub(crate) use decisions::{Enforcement, attackers, attackers_and_floods, decisions_table};
pub(crate) use export::{Batch, Row};
pub(crate) use list::{
    Listing, MAX_SELECTED, checkbox, choices, export_link, list_page, page_links, page_of, selectable,
};
pub(crate) use listings::{feed_link, listings, listings_card, technique};
pub(crate) use menu::Place;
pub(crate) use missing::{Gap, describe_gap, find_gaps, gap, host_link, notices};
pub(crate) use numbers::{count, counted};
pub(crate) use page::{head, page, prose};
pub(crate) use range::{Range, range_links};
pub(crate) use ranking::{Rank, Ranking, ranking};
pub(crate) use remedies::where_settings_are;
pub(crate) use services::{services_line, services_tile};
pub(crate) use settings::setting_changes;
pub(crate) use table::{Column, Field, filters, next_page, table};
pub(crate) use tile::{Tile, change, short_count, tiles};
pub(crate) use view::View;
