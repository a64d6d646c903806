//! The parameters in the address of a page: its filters, its order and its place in a list.

use super::link;
use axum::extract::FromRequestParts;
use http::request::Parts;
use std::convert::Infallible;

/// Most parameters that are read. No page has half as many.
const MAX_PARAMETERS: usize = 32;

/// The address of a page. As an argument of a handler, it is that of the request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct View {
    pub(crate) path: String,
    /// Without empty ones, in the order of the address.
    parameters: Vec<(String, String)>,
}

impl View {
    pub(crate) fn new(path: &str, query: &str) -> Self {
        let parameters = form_urlencoded::parse(query.as_bytes())
            .map(|(name, value)| (name.into_owned(), value.trim().to_owned()))
            .filter(|(_, value)| !value.is_empty());
        Self { path: path.to_owned(), parameters: parameters.take(MAX_PARAMETERS).collect() }
    }

    /// Returns a parameter, or an empty text.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.parameters().find(|(known, _)| *known == name).map_or("", |(_, value)| value)
    }

    pub(crate) fn parameters(&self) -> impl Iterator<Item = (&str, &str)> {
        self.parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns this address with other values, where an empty one removes its parameter. The list begins again, unless `page` is
    /// among them.
    pub(crate) fn with(&self, changes: &[(&str, &str)]) -> String {
        let is_kept =
            |(name, _): &(&str, &str)| *name != "page" && changes.iter().all(|(new, _)| new != name);
        let all: Vec<_> = self.parameters().filter(is_kept).chain(changes.iter().copied()).collect();
        link(&self.path, &all)
    }

    /// Returns the view at the address that [`Self::with`] returns.
    pub(crate) fn changed(&self, changes: &[(&str, &str)]) -> Self {
        Self::new(&self.path, self.with(changes).split_once('?').map_or("", |(_, query)| query))
    }

    /// Returns the column by which the list is sorted, or an empty text, and whether the order is ascending. `sort=ends` is
    /// ascending, and `sort=-ends` descending.
    pub(crate) fn order(&self) -> (&str, bool) {
        let sort = self.get("sort");
        sort.strip_prefix('-').map_or((sort, !sort.is_empty()), |column| (column, false))
    }
}

impl<State: Sync> FromRequestParts<State> for View {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &State) -> Result<Self, Infallible> {
        Ok(Self::new(parts.uri.path(), parts.uri.query().unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_filter_keeps_the_others_and_begins_the_list_again() {
        let view = View::new("/ui/decisions", "q=a+%26+b&verb=&kind=x&page=7&sort=-ends");
        assert_eq!((view.get("q"), view.get("verb"), view.order()), ("a & b", "", ("ends", false)));
        assert_eq!(view.with(&[("kind", ""), ("sort", "ends")]), "/ui/decisions?q=a+%26+b&sort=ends");
    }
}
