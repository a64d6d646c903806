//! The fields of a dialog as HTML.

use crate::{
    change::{Change, Control, Field},
    parts::prose,
    untrusted::text,
};
use maud::{Html, html};

/// Returns the usual fields, and the others folded. `marked` is the field with a wrong value, and what is wrong.
pub(super) fn fields(fields: &[Field], change: &Change, marked: Option<(&Field, &str)>) -> Html {
    let why = |field: &Field| marked.filter(|(it, _)| it.name == field.name).map(|(_, why)| why);
    let list = |is_folded| {
        html! { @for it in fields.iter().filter(|it| it.is_folded == is_folded) { (field(it, change.get(it.name), why(it))) } }
    };
    let mut folded = fields.iter().filter(|field| field.is_folded).peekable();
    let has_folded = folded.peek().is_some();
    // A value that a link has set must be visible.
    let is_open = folded.any(|field| change.get(field.name) != field.initial || why(field).is_some());
    html! {
        div.fields {
            (list(false))
            @if has_folded { details open[is_open] { summary { "More settings" } (list(true)) } }
        }
    }
}

fn field(field: &Field, value: &str, why: Option<&str>) -> Html {
    let Field { name, label, hint, control, is_required, .. } = field;
    if *control == Control::Hidden {
        return html! { input type="hidden" name=(name) value=(value); };
    }
    let (id, invalid) = (format!("field-{name}"), why.map(|_| "true"));
    let problem = format!("{id}-problem");
    html! {
        div.field {
            label for=(id) { (label) @if !hint.is_empty() { " " small { (hint) } } }
            @match control {
                Control::Choice(choices) => {
                    select id=(id) name=(name) aria-invalid=[invalid] aria-describedby=(problem) {
                        @for (known, words) in choices { option value=(known) selected[known == value] { (words) } }
                        @if choices.iter().all(|(known, _)| known != value) { option value=(value) selected { (text(value)) } }
                    }
                }
                Control::Lines(rows) => {
                    textarea id=(id) name=(name) rows=(rows) spellcheck="false" aria-invalid=[invalid] aria-describedby=(problem) { "\n" (value) }
                }
                Control::Secret => {
                    input id=(id) name=(name) type="password" autocomplete="new-password" required[*is_required]
                        aria-invalid=[invalid] aria-describedby=(problem);
                    @if !value.is_empty() { small.without-script { "No page repeats it, so enter it again." } }
                }
                Control::Text | Control::Url | Control::Hidden => {
                    input id=(id) name=(name) value=(value) required[*is_required] spellcheck="false" autocapitalize="off"
                        data-when-left[*control == Control::Url] aria-invalid=[invalid] aria-describedby=(problem);
                }
            }
            p.wrong.capital id=(problem) data-follows=(problem) { @if let Some(why) = why { (prose(why)) "." } }
        }
    }
}
