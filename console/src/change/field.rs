//! The fields of a dialog, and what can be wrong with their values.

/// A field of the form of a change.
#[derive(Debug, Clone, Default)]
pub(crate) struct Field {
    pub(crate) name: &'static str,
    pub(crate) label: &'static str,
    pub(crate) hint: &'static str,
    pub(crate) control: Control,
    /// Its value unless the address of the dialog has one.
    pub(crate) initial: String,
    pub(crate) is_required: bool,
    /// Whether few people need it, so that it is under "More settings".
    pub(crate) is_folded: bool,
    /// Whether a refusal by the cluster is shown at this field.
    pub(crate) is_blamed: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Control {
    #[default]
    Text,
    /// A text that the cluster contacts, so that it is not previewed while it is half typed.
    Url,
    /// A password or key, which no page repeats.
    Secret,
    /// A text with this number of visible lines.
    Lines(u8),
    /// The values to choose from, each with its words.
    Choice(Vec<(String, String)>),
    Hidden,
}

impl Field {
    pub(super) fn text(name: &'static str, label: &'static str) -> Self {
        Self { name, label, ..Self::default() }
    }

    /// Returns the field for what a change is about.
    pub(super) fn subject(label: &'static str) -> Self {
        Self::text("what", label).required().blamed()
    }

    pub(super) fn reason() -> Self {
        Self::text("reason", "Reason").hint("Optional. It is shown in Activity.")
    }

    /// Returns a list whose first choice is the initial one.
    pub(super) fn choice<'a>(
        name: &'static str,
        label: &'static str,
        choices: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Self {
        let choices: Vec<_> =
            choices.into_iter().map(|(value, words)| (value.to_owned(), words.to_owned())).collect();
        let initial = choices.first().map(|(value, _)| value.clone()).unwrap_or_default();
        Self { control: Control::Choice(choices), initial, ..Self::text(name, label) }
    }

    pub(super) fn duration<'a>(choices: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        Self::choice("ttl", "For how long", choices)
    }

    pub(super) fn hidden(name: &'static str) -> Self {
        Self::text(name, "").control(Control::Hidden)
    }

    pub(super) fn control(self, control: Control) -> Self {
        Self { control, ..self }
    }

    pub(super) fn hint(self, hint: &'static str) -> Self {
        Self { hint, ..self }
    }

    pub(super) fn initially(self, initial: impl Into<String>) -> Self {
        Self { initial: initial.into(), ..self }
    }

    pub(super) fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    pub(super) fn folded(self) -> Self {
        Self { is_folded: true, ..self }
    }

    pub(super) fn blamed(self) -> Self {
        Self { is_blamed: true, ..self }
    }

    /// Returns a value without what browsers and pasting add to it.
    pub(super) fn cleaned(&self, value: &str) -> String {
        match self.control {
            Control::Lines(_) => value.replace("\r\n", "\n"),
            _ => value.trim().to_owned(),
        }
    }
}

/// Why the values of a form make no request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Wrong {
    /// The name of the field. Empty: none in particular.
    pub(crate) field: &'static str,
    pub(crate) why: String,
}

impl Wrong {
    pub(crate) fn at(field: &'static str, why: impl Into<String>) -> Self {
        Self { field, why: why.into() }
    }
}
