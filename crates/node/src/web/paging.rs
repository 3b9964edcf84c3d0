//! Part of a long list, which says of how many entries it is.

use maud::{Markup, html};

use crate::web::form::{field, with_field};
use crate::web::parts::link_button;
use crate::web::text::number;

/// Entries of one page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Paging<'a> {
    query: &'a str,
    /// The field of the query that has the page's number.
    name: &'a str,
    /// Number of entries before this page.
    skipped: usize,
    size: usize,
    total: usize,
}

impl<'a> Paging<'a> {
    /// Returns the page that the field `page` of a query names, or the nearest that exists.
    pub fn of(query: &'a str, total: usize, size: usize) -> Paging<'a> {
        Paging::named("page", query, total, size)
    }

    /// Like [`Paging::of`], for a further list on a page. `name` is its field, and the id of its heading.
    pub fn named(name: &'a str, query: &'a str, total: usize, size: usize) -> Paging<'a> {
        let page = field(query, name).and_then(|page| page.parse::<usize>().ok()).unwrap_or(1);
        let last = total.div_ceil(size).max(1);
        Paging { query, name, skipped: (page.clamp(1, last) - 1) * size, size, total }
    }

    /// Returns the number of entries before this page.
    pub fn skipped(&self) -> usize {
        self.skipped
    }

    /// Returns the entries of this page.
    pub fn entries<'e, T>(&self, all: &'e [T]) -> &'e [T] {
        let end = (self.skipped + self.size).min(all.len());
        all.get(self.skipped..end).unwrap_or_default()
    }

    /// Shows the position and links to the pages beside it, or nothing if there is only one page.
    pub fn links(&self) -> Markup {
        let page = self.skipped / self.size + 1;
        let end = (self.skipped + self.size).min(self.total);
        let anchor = if self.name == "page" { String::new() } else { format!("#{}", self.name) };
        let address = |page: usize| with_field(self.query, self.name, Some(&page.to_string())) + &anchor;
        html! {
            @if self.total > self.size {
                p.paging {
                    span { (number(self.skipped as u64 + 1)) " to " (number(end as u64)) " of " (number(self.total as u64)) }
                    @if page > 1 { (link_button("Previous", &address(page - 1))) }
                    @if end < self.total { (link_button("Next", &address(page + 1))) }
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
            (paging.entries(&all).first().copied(), paging.links().0)
        };
        let (first, links) = shown("kind=time&refresh=1");
        assert_eq!(first, Some(0));
        assert!(links.contains("1 to 100 of 250") && links.contains("\"?kind=time&amp;page=2\">Next<"), "{links}");
        let (first, links) = shown("page=1000000000");
        assert_eq!(first, Some(200));
        assert!(links.contains("201 to 250 of 250") && !links.contains("Next"), "{links}");
        assert_eq!(shown("page=0"), shown("page=99999999999999999999"));
        assert_eq!(Paging::of("", 0, 100).links().0, "");
    }
}
