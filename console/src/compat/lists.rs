//! Lists without pages, with the filters and levels of older systems.

use super::{
    Answering, Fields,
    answers::{respond, run},
    fields::{Rule, their_level},
};
use crate::operations::{Context, Failure};
use netguard_proto::{
    json::{Blocklist, Decision},
    v1::{ListDecisionsRequest, Verb},
};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The most pages that are searched for the entries of an answer.
const MAX_PAGES: usize = 100;

/// Follows the pages of an operation. `names` are ours for the list, and then theirs.
pub(super) async fn all(
    context: &Context,
    operation: &str,
    rules: &[Rule],
    names: &[&str],
    fields: &Fields,
) -> Result<Value, Failure> {
    let (limit, ours) = (fields.limit()?, names.first().copied().unwrap_or_default());
    let mut query: BTreeMap<_, _> = fields.translate(rules).into_iter().collect();
    query.insert("limit".to_owned(), "200".to_owned());
    let level = fields.get("severity").map(str::to_lowercase).filter(|_| ours == "alerts");
    query.retain(|name, _| name != "severity");
    let has_our_level =
        level.as_deref().map(|level| their_level(level).map(|theirs| theirs != level)).transpose()?
            == Some(true);
    let (mut entries, mut answer) = (Vec::new(), json!({}));
    for _ in 0..MAX_PAGES {
        let pairs: Vec<_> = query.iter().map(|(name, value)| (&**name, &**value)).collect();
        answer = run(context.clone(), operation, &pairs).await?;
        let Value::Array(page) = answer[ours].take() else { break };
        for mut entry in page.into_iter().filter(|entry| ours != "events" || is_selected(entry, fields)) {
            if ours == "alerts" && !has_our_level {
                entry["severity"] =
                    their_level(entry["severity"].as_str().unwrap_or_default()).unwrap_or("low").into();
                entry["acknowledged"] = (!entry["acknowledged_by"].is_null()).into();
                entry["title"] = entry["summary"].clone();
            }
            entries.extend(level.as_ref().is_none_or(|level| entry["severity"] == **level).then_some(entry));
        }
        let Some(next) = answer["next"].as_str().filter(|_| entries.len() <= limit) else { break };
        query.insert("next".to_owned(), next.to_owned());
    }
    answer["more"] = (answer["next"].take().is_string() || entries.len() > limit).into();
    entries.truncate(limit);
    answer["count"] = entries.len().into();
    names.iter().for_each(|name| answer[name] = entries.clone().into());
    Ok(answer)
}

fn is_selected(event: &Value, fields: &Fields) -> bool {
    [("src_ip", "src_ip"), ("dst_ip", "dest_ip"), ("dst_port", "dest_port")].into_iter().all(
        |(theirs, ours)| {
            fields.get(theirs).is_none_or(|wanted| event[ours].to_string().trim_matches('"') == wanted)
        },
    )
}

/// Visits all decisions in force, the newest first. Returns the list of those that `visit` has left in it.
async fn walk(
    context: &Context,
    verb: Verb,
    visit: &mut (dyn FnMut(&mut Vec<Decision>, Vec<Decision>) + Send),
) -> Result<Blocklist, Failure> {
    let mut request =
        ListDecisionsRequest { verb: verb.into(), newest: true, limit: 1_000, ..Default::default() };
    let (mut kept, mut total) = (Vec::new(), 0);
    loop {
        let page = context.cluster().list_decisions(request.clone()).await?.into_inner();
        request.page.clone_from(&page.next_page);
        let mut page = Blocklist::from(page);
        total += page.decisions.len();
        visit(&mut kept, std::mem::take(&mut page.decisions));
        if request.page.is_empty() {
            return Ok(Blocklist {
                more: total > kept.len(),
                total: total.try_into().ok(),
                decisions: kept,
                ..page
            });
        }
    }
}

pub(super) fn threats(context: Context, fields: Fields) -> Answering {
    Box::pin(async move {
        let limit = fields.limit()?;
        let keep_highest = &mut |kept: &mut Vec<Decision>, page| {
            kept.extend(page);
            kept.sort_by(|a, b| b.score.total_cmp(&a.score));
            kept.truncate(limit);
        };
        respond(&context, &walk(&context, Verb::Unspecified, keep_highest).await?)
    })
}

#[derive(Serialize)]
struct Blocked {
    #[serde(flatten)]
    list: Blocklist,
    next: Option<String>,
    /// All enforced blocks, each with its beginning in seconds since 1970.
    blocked_ips: BTreeMap<String, u64>,
    count: usize,
}

pub(super) fn blocked(context: Context, fields: Fields) -> Answering {
    Box::pin(async move {
        let (limit, mut blocked_ips) = (fields.limit()?, BTreeMap::new());
        let collect = &mut |kept: &mut Vec<Decision>, page: Vec<Decision>| {
            let enforced = page.iter().filter(|it| !it.simulated);
            blocked_ips.extend(enforced.map(|it| (it.target.clone(), it.created_at_us / 1_000_000)));
            kept.extend(page.into_iter().take(limit - kept.len()));
        };
        let list = walk(&context, Verb::Block, collect).await?;
        respond(&context, &Blocked { list, next: None, count: blocked_ips.len(), blocked_ips })
    })
}
