//! A list as a CSV file (RFC 4180), in which a stranger's text stays text.

use super::counted;
use crate::problem::Problem;
use axum::response::{IntoResponse as _, Response};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use netguard_intel::lists::csv::{Quoting, record};
use std::collections::HashSet;

/// Most rows of a file, and the size from which it gets no more. It is made in memory, and the chart gives a console 256 MiB.
const MAX_ROWS: usize = 50_000;
const MAX_BYTES: usize = 16 << 20;
/// Most batches that are read for a file. A search for rare events has batches without rows.
const MAX_BATCHES: usize = 100;

/// An entry of a list that can be selected and exported.
pub(crate) trait Row {
    /// The name of the list in the name of its file.
    const LIST: &'static str;
    const COLUMNS: &'static [&'static str];

    /// Returns the key that distinguishes it from the other entries.
    fn key(&self) -> String;

    /// Returns its value for each column.
    fn cells(&self) -> Vec<String>;

    /// Returns what the change with this name is about, if the entry with this key is selected.
    fn subject<'a>(key: &'a str, _act: &str) -> &'a str {
        key
    }
}

/// Entries that were read at once.
pub(crate) struct Batch<R> {
    pub(crate) rows: Vec<R>,
    /// Where the next batch begins. Empty: this is the last one.
    pub(crate) next: String,
    /// Whether further entries exist that cannot be read.
    pub(crate) is_cut: bool,
}

/// Returns the file of a list from the batch `page` on: all its entries, or those that are `selected`.
pub(super) async fn export<R: Row, Reading: Future<Output = Result<Batch<R>, Problem>>>(
    mut page: String,
    selected: &[String],
    read: impl Fn(String) -> Reading,
) -> Result<Response, Problem> {
    let mut missing: HashSet<&str> = selected.iter().map(String::as_str).collect();
    // Without the byte order mark, Excel does not read UTF-8.
    let mut file = format!("\u{feff}{}\r\n", R::COLUMNS.join(","));
    let (mut rows, mut is_cut) = (0, true);
    'batches: for _ in 0..MAX_BATCHES {
        let batch = read(page).await?;
        for row in &batch.rows {
            if selected.is_empty() || missing.remove(row.key().as_str()) {
                if rows >= MAX_ROWS || file.len() >= MAX_BYTES {
                    break 'batches;
                }
                file.push_str(&line(&row.cells()));
                rows += 1;
            }
        }
        if batch.next.is_empty() || (!selected.is_empty() && missing.is_empty()) {
            is_cut = batch.is_cut && selected.is_empty();
            break;
        }
        page = batch.next;
    }
    let note = match missing.len() {
        0 if is_cut => format!(
            "This file is cut after {}. Narrow the filter or the period to get the rest.",
            counted(rows, "row")
        ),
        0 => String::new(),
        missing => format!(
            "This file lacks {} that the list does not have any more.",
            counted(missing, "selected row")
        ),
    };
    if !note.is_empty() {
        let mut cells = vec![note];
        cells.resize(R::COLUMNS.len(), String::new());
        file.push_str(&line(&cells));
    }
    let name = format!("attachment; filename=\"netguard-{}.csv\"", R::LIST);
    Ok(([(CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()), (CONTENT_DISPOSITION, name)], file)
        .into_response())
}

fn line(cells: &[String]) -> String {
    format!("{}\r\n", record(cells, Quoting::All))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::ready;

    impl Row for usize {
        const LIST: &'static str = "numbers";
        const COLUMNS: &'static [&'static str] = &["number", "formula"];

        fn key(&self) -> String {
            self.to_string()
        }

        fn cells(&self) -> Vec<String> {
            vec![self.to_string(), "=1+\"1\"".to_owned()]
        }
    }

    /// Exports the numbers below `end`, which are read a thousand at a time.
    async fn lines(end: usize, selected: &[&str]) -> Vec<String> {
        let read = |page: String| {
            let first: usize = page.parse().unwrap_or_default();
            let next = if first + 1_000 < end { (first + 1_000).to_string() } else { String::new() };
            ready(Ok(Batch::<usize> { rows: (first..end).take(1_000).collect(), next, is_cut: false }))
        };
        let selected: Vec<String> = selected.iter().map(|key| (*key).to_owned()).collect();
        let file = export(String::new(), &selected, read).await.unwrap().into_body();
        let file = axum::body::to_bytes(file, usize::MAX).await.unwrap();
        String::from_utf8_lossy(&file).split_terminator("\r\n").map(str::to_owned).collect()
    }

    #[tokio::test]
    async fn a_file_has_all_batches_and_says_when_it_is_cut() {
        let whole = lines(MAX_ROWS, &[]).await;
        assert_eq!(whole[..2], ["\u{feff}number,formula", "\"0\",\"'=1+\"\"1\"\"\""]);
        assert_eq!(whole.len(), 1 + MAX_ROWS);
        let cut = lines(MAX_ROWS + 1, &[]).await;
        assert_eq!(cut.len(), 2 + MAX_ROWS);
        assert!(cut[1 + MAX_ROWS].starts_with("\"This file is cut after 50,000 rows."));
    }

    #[tokio::test]
    async fn selected_rows_are_found_in_later_batches_and_a_missing_one_is_reported() {
        let found = lines(1_000_000, &["1500", "7"]).await;
        assert!(
            found.len() == 3 && found[1].starts_with("\"7\"") && found[2].starts_with("\"1500\""),
            "{found:?}"
        );
        let lacking = lines(10, &["7", "11"]).await;
        assert!(lacking.len() == 3 && lacking[2].contains("lacks 1 selected row"), "{lacking:?}");
    }
}
