//! Part of a long list, which says of how many entries it is.

use maud::{Markup, html};

use crate::web::form::field;
use crate::web::text::number;

/// Entries of one page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Paging {
    /// Number of entries before this page.
    skipped: usize,
    size: usize,
    total: usize,
}

impl Paging {
    /// Returns the page that the field `page` of a query names, or the nearest that exists.
    pub fn of(query: &str, total: usize, size: usize) -> Paging {
        let page = field(query, "page").and_then(|page| page.parse::<usize>().ok()).unwrap_or(1);
        let last = total.div_ceil(size).max(1);
        Paging { skipped: (page.clamp(1, last) - 1) * size, size, total }
    }

    /// Returns the number of entries before this page.
    pub fn skipped(&self) -> usize {
        self.skipped
    }

    pub fn is_first(&self) -> bool {
        self.skipped == 0
    }

    /// Returns the entries of this page.
    pub fn entries<'a, T>(&self, all: &'a [T]) -> &'a [T] {
        let end = (self.skipped + self.size).min(all.len());
        all.get(self.skipped..end).unwrap_or_default()
    }

    /// Shows the position and links to the pages beside it, or nothing if there is only one page. `rest` is the query's
    /// other fields, each followed by `&`.
    pub fn links(&self, path: &str, rest: &str) -> Markup {
        let page = self.skipped / self.size + 1;
        let end = (self.skipped + self.size).min(self.total);
        let link = |page: usize, text: &str| html! { " " a href={ (path) "?" (rest) "page=" (page) } { (text) } };
        html! {
            @if self.total > self.size {
                p {
                    (number(self.skipped as u64 + 1)) " to " (number(end as u64)) " of " (number(self.total as u64)) "."
                    @if page > 1 { (link(page - 1, "Previous page")) }
                    @if end < self.total { (link(page + 1, "Next page")) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_list_shows_the_total() {
        let all: Vec<usize> = (0..250).collect();
        let shown = |query: &str| {
            let paging = Paging::of(query, all.len(), 100);
            (paging.entries(&all).first().copied(), paging.links("/waiting", "kind=time&").0)
        };
        let (first, links) = shown("");
        assert_eq!(first, Some(0));
        assert_eq!(links, "<p>1 to 100 of 250. <a href=\"/waiting?kind=time&amp;page=2\">Next page</a></p>");
        let (first, links) = shown("page=1000000000");
        assert_eq!(first, Some(200));
        assert!(links.starts_with("<p>201 to 250 of 250.") && !links.contains("Next"), "{links}");
        assert_eq!(shown("page=0"), shown("page=99999999999999999999"));
        assert_eq!(Paging::of("", 0, 100).links("/", "").0, "");
    }
}
