//! The settings in which two policies differ.

use crate::untrusted::text;
use maud::{Html, html};
use netguard_proto::json::SettingChange;

pub(crate) fn setting_changes(changes: &[SettingChange]) -> Html {
    let value = |value: &Option<String>| {
        let words = |value: &str| {
            value.lines().map(|line| line.trim_start_matches("- ")).collect::<Vec<_>>().join(", ")
        };
        value.as_deref().map_or_else(|| html! { em { "default" } }, |value| text(&words(value)))
    };
    html! {
        @if changes.is_empty() {
            p { "No setting differs." }
        } @else {
            table.settings {
                thead { tr { th scope="col" { "Setting" } th scope="col" { "Before" } th scope="col" { "After" } } }
                tbody {
                    @for change in changes {
                        tr {
                            th scope="row" { (text(&change.setting)) }
                            td { del { (value(&change.from)) } }
                            td { ins { (value(&change.to)) } }
                        }
                    }
                }
            }
        }
    }
}
