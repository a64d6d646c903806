//! Addresses of pages.

use form_urlencoded::Serializer;

/// Returns the address of a page with its parameters. Empty ones are left out.
pub(crate) fn link(path: &str, parameters: &[(&str, &str)]) -> String {
    let given = parameters.iter().filter(|(_, value)| !value.is_empty());
    let query = Serializer::new(String::new()).extend_pairs(given).finish();
    if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") }
}

/// Returns the address of the page that explains a decision or whatever `what` names.
pub(crate) fn explain_link(what: &str) -> String {
    link("/ui/explain", &[("what", what)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_encoded_and_empty_ones_left_out() {
        let address = link("/ui/explain", &[("what", "tcp/10.0.0.1:80 & \"x\""), ("page", "")]);
        assert_eq!(address, "/ui/explain?what=tcp%2F10.0.0.1%3A80+%26+%22x%22");
        assert_eq!(link("/ui/", &[("q", "")]), "/ui/");
    }
}
