//! `/ui/access`: access rules, the rate limits of websites, and lists.
use crate::{
    change::{Act, Change},
    parts::{Column, Place, head, page, prose, table},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_access::{Connection, Proxy};
use netguard_proto::v1::{
    AccessOverview, GetAccessRequest, ListOverview, RuleOverview, SiteOverview, WebsiteConnection,
};

pub(super) async fn show(visitor: Visitor) -> Result<Html, Problem> {
    let found = visitor.cluster().get_access(GetAccessRequest {}).await?.into_inner();
    let main = html! {
        (head(&html! { "Access" }, &Html::default()))
        div #access-notes data-part { @for note in &found.notes { p.note { (prose(note)) "." } } }
        section {
            div.head { h2 { "Rules" } (button(&visitor, &Change::new(Act::AddRule, ""), "Add a rule")) }
            div #access-rules data-part { (rules(&visitor, &found.rules)) }
        }
        section {
            div.head { h2 { "Websites" } (button(&visitor, &Change::new(Act::LimitSite, ""), "Limit a website")) }
            div #access-sites data-part { (sites(&visitor, &found.sites)) }
        }
        section { h2 { "CDN and reverse proxy" } (proxies(&visitor, &found)) }
        @if !found.lists.is_empty() { section { h2 { "Lists and countries" } (lists(&visitor, &found.lists)) } }
    };
    Ok(page(&visitor, Place::Access, "Access", "policy alerts", &main))
}

fn rules(visitor: &Visitor, rules: &[RuleOverview]) -> Html {
    const COLUMNS: [Column; 6] = [
        Column::new("Rule", "", ""),
        Column::new("Effect", "", "grows"),
        Column::new("Mode", "", ""),
        Column::new("Hosts", "", "number"),
        Column::new("Matched", "", "number"),
        Column::new("Change", "", ""),
    ];
    if rules.is_empty() {
        return html! { p.empty { "No rule limits who may connect, for example to SSH." } };
    }
    let rows = html! {
        @for it in rules {
            @let (mode, switch) = if it.mode == "enforce" { ("simulate", "Only count") } else { ("enforce", "Enforce") };
            tr {
                th scope="row" { (text(&it.name)) }
                td.grows { (text(&it.effect)) }
                td { (text(&it.mode)) }
                td.number data-label="hosts" { (it.applied) " of " (it.hosts) }
                td.number data-label="matched" { (it.matched) }
                td.short {
                    (button(visitor, &Change::new(Act::SetRuleMode, &it.name).with("as", mode), switch)) " "
                    (button(visitor, &Change::new(Act::RemoveRule, &it.name), "Remove"))
                }
            }
        }
    };
    table(&html! { "A new rule only counts until you enforce it." }, &COLUMNS, None, &rows)
}

fn sites(visitor: &Visitor, sites: &[SiteOverview]) -> Html {
    const COLUMNS: [Column; 9] = [
        Column::new("Website", "", "grows"),
        Column::new("State", "", ""),
        Column::new("Limit", "", "number"),
        Column::new("Peak", "", "number"),
        Column::new("Requests", "", "number"),
        Column::new("Challenged", "", "number"),
        Column::new("Solved", "", "number"),
        Column::new("Limited", "", "number"),
        Column::new("Change", "", ""),
    ];
    if sites.is_empty() {
        return html! { p.empty { "No website has a rate limit against scrapers." } };
    }
    let rows = html! {
        @for site in sites {
            @let it = site.counts.clone().unwrap_or_default();
            tr {
                th.grows scope="row" { (text(&it.name)) }
                td { (text(&site.state)) }
                td.number data-label="limit" { @if let Some(rate) = site.requests_per_second { (rate) "/s" } @else { "none" } }
                td.number data-label="peak" { (it.peak_per_second) "/s" }
                td.number data-label="requests" { (it.requests) }
                td.number data-label="challenged" { (it.challenged) }
                td.number data-label="solved" { (it.passes) }
                td.number data-label="limited" { (it.limited) }
                td { (button(visitor, &Change::new(Act::RemoveSite, &it.name), "Remove")) }
            }
        }
    };
    table(&html! { "Above its limit, browsers solve a short puzzle." }, &COLUMNS, None, &rows)
}

fn proxies(visitor: &Visitor, found: &AccessOverview) -> Html {
    let fronts = found.front_names.join(", ");
    html! {
        p {
            @if fronts.is_empty() { "No CDN or load balancer is named. Behind one, NetGuard sees only its addresses." }
            @else { "All hosts believe the clients that these name: " (text(&fronts)) "." }
        }
        p { (button(visitor, &Change::new(Act::SetTrusted, ""), "Name them")) }
        @if !found.websites.is_empty() { (connections(&found.websites)) }
        p {
            @if found.websites.is_empty() { "To connect nginx, " } @else { "For each nginx that is not connected yet, " }
            (prose("run `sudo netguard proxy-config nginx --install` on its host. The same works with `apache`")) "."
        }
        @for proxy in Proxy::ALL {
            details {
                summary { "Lines for " (proxy.name()) @if proxy == Proxy::NginxFiles { " without Lua (blocks only)" } }
                @for snippet in proxy.snippets(Proxy::USUAL_RESPONDER, &found.fronts) {
                    p { (prose(&snippet.place)) ":" }
                    pre.commands { (snippet.lines) }
                }
            }
        }
    }
}

fn connections(websites: &[WebsiteConnection]) -> Html {
    const COLUMNS: [Column; 3] =
        [Column::new("Website", "", ""), Column::new("Proxy", "", ""), Column::new("On", "", "grows")];
    let rows = html! {
        @for site in websites {
            tr {
                th scope="row" { @if site.name == Connection::ANY_SITE { "any" } @else { (text(&site.name)) } }
                td { (text(&site.state.replace('_', " "))) }
                td.grows { (text(&site.hosts.join(", "))) }
            }
        }
    };
    let caption = html! {
        "A connected website checks each visitor with NetGuard."
        @if websites.iter().any(|site| site.name == Connection::ANY_SITE) { " " (prose(Connection::ANY_SITE_NOTE)) }
    };
    table(&caption, &COLUMNS, None, &rows)
}

fn lists(visitor: &Visitor, lists: &[ListOverview]) -> Html {
    const COLUMNS: [Column; 3] =
        [Column::new("Name", "", ""), Column::new("From", "", "grows"), Column::new("Ranges", "", "number")];
    let rows = html! {
        @for it in lists {
            tr {
                th scope="row" { (text(&it.name)) }
                td.grows {
                    (text(&it.origin))
                    @if it.held && visitor.is_owner() {
                        " " a.button href=(Change::new(Act::AcceptRanges, &it.name).preview_link()) { "Accept the new database …" }
                    }
                }
                td.number data-label="ranges" { (it.ranges) }
            }
        }
    };
    table(&html! { "The policy names these." }, &COLUMNS, None, &rows)
}

/// Returns the button for a change, if the person may make it.
fn button(visitor: &Visitor, change: &Change, label: &str) -> Html {
    html! {
        @if visitor.is_owner() {
            a.button href=(change.preview_link()) { (label) @if !change.what.is_empty() { span.hidden { " " (text(&change.what)) } } " …" }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{Browser, FakeCoordinator, HOSTILE, session};
    use netguard_proto::v1;

    async fn cluster() -> FakeCoordinator {
        let fake = FakeCoordinator::start().await;
        fake.answer("GetAccess", |_: v1::GetAccessRequest| {
            Ok(v1::AccessOverview {
                websites: vec![v1::WebsiteConnection {
                    name: "*".to_owned(),
                    state: "not_connected".to_owned(),
                    hosts: Vec::new(),
                }],
                rules: vec![v1::RuleOverview {
                    name: "ssh".into(),
                    effect: HOSTILE.into(),
                    ..Default::default()
                }],
                lists: vec![v1::ListOverview { name: "country:DE".into(), held: true, ..Default::default() }],
                fronts: vec!["10.0.8.0/24".into()],
                notes: vec![HOSTILE.into()],
                ..Default::default()
            })
        });
        fake.answer("GetPolicy", |_: v1::GetPolicyRequest| {
            let yaml = "access: {ssh: {ports: [22], only: ['country:DE']}}".into();
            Ok(v1::PolicyDocument { yaml, version: 3, ..Default::default() })
        });
        for call in ["Preview", "ListAgents"] {
            fake.answer(call, |(): ()| Ok(()));
        }
        fake
    }

    #[tokio::test]
    async fn everybody_sees_rules_and_the_lines_for_proxies_but_only_owners_change_them() {
        let fake = cluster().await;
        let browser = Browser::open(&fake).await;
        let page = browser.get("/ui/access").await.body;
        for expected in ["set_real_ip_from 10.0.8.0/24;", "act=accept-ranges", "Add a rule"] {
            assert!(page.contains(expected), "{expected}: {page}");
        }
        assert!(!page.contains("<script>alert"), "{page}");
        fake.answer("GetSession", |_: v1::GetSessionRequest| Ok(session("admin:viewer")));
        let page = browser.get("/ui/access").await.body;
        assert!(!page.contains("/ui/preview"), "{page}");
    }

    #[tokio::test]
    async fn each_form_previews_its_change_of_the_policy() {
        let fake = cluster().await;
        let browser = Browser::open(&fake).await;
        for (query, path, expected) in [
            ("set-rule-mode&what=ssh&as=enforce", "/access/ssh/mode", r#""enforce""#),
            (
                "add-rule&what=list&effect=deny&sources=as:1,+as:2&ports=25",
                "/access/list/deny",
                r#"["as:1","as:2"]"#,
            ),
            ("limit-site&what=a.example&rate=20", "/sites/a.example", r#"{"requests_per_second":20}"#),
            ("set-trusted&trusted.fronts=cloudflare", "/trusted/fronts", r#"["cloudflare"]"#),
            ("remove-rule&what=ssh", "/access/ssh", "null"),
        ] {
            let page = browser.get(&format!("/ui/preview?act={query}")).await;
            assert_eq!(page.status, 200, "{}", page.text());
            let policy: serde_json::Value = serde_norway::from_str(&fake.previewed_policy().yaml).unwrap();
            assert_eq!(policy.pointer(path).unwrap_or_default().to_string(), expected, "{query}");
        }
    }

    #[tokio::test]
    async fn a_wrong_rule_is_marked_at_its_field_and_replaces_no_other() {
        let fake = cluster().await;
        let browser = Browser::open(&fake).await;
        for (query, field, why) in [
            ("what=ssh&sources=192.0.2.1&ports=22", "what", "there is a rule ssh already"),
            ("what=Office+SSH&sources=192.0.2.1&ports=22", "what", "a name has"),
            ("what=office&sources=192.0.2.1/99&ports=22", "sources", ""),
            ("what=office&sources=192.0.2.1&ports=ssh2", "ports", ""),
        ] {
            let page = browser.get(&format!("/ui/preview?act=add-rule&{query}")).await;
            let marked = page.problem_at(field);
            assert!(
                !marked.is_empty() && marked.contains(why) && !marked.contains("access."),
                "{query}: {}",
                page.text()
            );
        }
        assert_eq!(fake.calls("Preview"), 0);
    }
}
