//! `/ui/people`: who may sign in, and what they may do.

use crate::{
    change::{Act, Change},
    parts::{Column, Moment, Place, Tone, badge, counted, head, page, table},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use maud::{Html, html};
use netguard_proto::json::Person;

pub(super) async fn show(visitor: Visitor) -> Result<Html, Problem> {
    let people = visitor.people("").await?.people;
    let mut columns = vec![
        Column::new("Name", "", ""),
        Column::new("Role", "", ""),
        Column::new("Signs in", "", ""),
        Column::new("Last use", "", ""),
        Column::new("Uses", "", "wide"),
    ];
    columns.extend(visitor.is_owner().then_some(Column::new("Change", "", "")));
    let protected = people.iter().filter(|person| person.has_second_factor).count();
    let local = people.iter().filter(|person| person.issuer.is_empty()).count();
    let caption = html! { "Local accounts with a second factor: " (protected) " of " (local) };
    let rows = html! { @for person in &people { (row(&visitor, person)) } };
    let main = html! {
        (head(&html! { "Users (" (people.len()) ")" }, &html! {
            a.button href="/ui/account" { "Your account" }
            @if visitor.is_owner() { a.button.primary href=(Change::new(Act::AddPerson, "").preview_link()) { "Add a user …" } }
        }))
        section #people data-part { h2 { "Who may sign in" } (table(&caption, &columns, None, &rows)) }
    };
    Ok(page(&visitor, Place::People, "Users", "people", &main))
}

fn row(visitor: &Visitor, person: &Person) -> Html {
    html! {
        tr {
            th scope="row" { (text(&person.name)) @if person.name == visitor.name { " (you)" } }
            td { (badge(if person.role == "admin:owner" { Tone::Info } else { Tone::Neutral }, person.role.trim_start_matches("admin:"))) }
            td.grows { (signs_in(person, visitor.now)) }
            td { @if person.last_used_at_us > 0 { (visitor.now.since(person.last_used_at_us)) } @else { "–" } }
            td.wide {
                (counted(person.session_count, "browser")) ", " (counted(person.token_count, "API token"))
            }
            @if visitor.is_owner() { td { (changes(person, &visitor.name)) } }
        }
    }
}

/// Says how a person proves who they are.
fn signs_in(person: &Person, now: Moment) -> Html {
    html! {
        @if person.disabled { (badge(Tone::Bad, "disabled")) }
        @else if !person.issuer.is_empty() { "at " (text(&person.issuer)) }
        @else if person.has_second_factor { "with a password " (badge(Tone::Good, "second factor")) }
        @else if person.has_password { "with a password" }
        @else if person.link_expires_at_us > now.0 { "with a link, which ends " (now.until(person.link_expires_at_us)) }
        @else { (badge(Tone::Warning, "needs a new link")) }
    }
}

/// Returns links to previews of what an owner can do.
fn changes(person: &Person, own_name: &str) -> Html {
    let enabling =
        if person.disabled { (Act::EnablePerson, "Enable") } else { (Act::DisablePerson, "Disable") };
    let acts = [
        (Act::LinkPerson, "New link"),
        (Act::SetRole, "Role"),
        (Act::SignOutPerson, "Sign out"),
        enabling,
        (Act::RemovePerson, "Remove"),
    ];
    // People turn their own off on the page Account, with a code.
    let factor = (person.has_second_factor && person.name != own_name)
        .then_some((Act::RemoveSecondFactor, "Remove second factor"));
    // Nobody can lower, disable or remove their own account, so that an owner remains.
    let is_possible = |(act, _): &(Act, &str)| {
        person.name != own_name || matches!(act, Act::LinkPerson | Act::SignOutPerson)
    };
    html! {
        details.menu {
            summary { "Change" span.hidden { " " (text(&person.name)) } }
            div {
                @for (act, word) in acts.into_iter().filter(is_possible).chain(factor) { a href=(Change::new(act, &person.name).preview_link()) { (word) " …" } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{Answer, Browser, FakeCoordinator, session};
    use netguard_proto::v1;

    async fn get(role: &'static str) -> Answer {
        let fake = FakeCoordinator::start().await;
        fake.answer("GetSession", move |_: v1::GetSessionRequest| Ok(session(role)));
        fake.answer("ListPeople", |_: v1::ListPeopleRequest| {
            let person = |name: &str, disabled| v1::Person {
                name: name.into(),
                role: "admin:viewer".into(),
                disabled,
                has_second_factor: true,
                ..v1::Person::default()
            };
            let people = vec![person("alice", false), person("bob", true)];
            Ok(v1::ListPeopleResponse { people, ..v1::ListPeopleResponse::default() })
        });
        Browser::open(&fake).await.get("/ui/people").await
    }

    #[tokio::test]
    async fn only_owners_see_how_to_change_people() {
        let page = get("admin:owner").await;
        assert!(page.text().contains("alice (you)") && page.text().contains("disabled"), "{}", page.text());
        assert!(page.body.contains("/ui/preview?act=enable-person&amp;what=bob"), "{}", page.body);
        let removes = |name: &str| page.body.contains(&format!("act=remove-second-factor&amp;what={name}"));
        assert_eq!((removes("alice"), removes("bob")), (false, true), "one's own needs a code");
        assert!(!get("admin:operator").await.body.contains("/ui/preview"));
    }
}
