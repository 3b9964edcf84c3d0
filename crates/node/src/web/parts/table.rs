//! Tables, which a narrow screen shows as lists.

use maud::{Markup, html};

use crate::web::text::name;

/// A column with its heading.
#[derive(Debug, Clone, Copy)]
pub enum Column<'a> {
    /// A name or a short text, on one line. The first column names the row.
    Text(&'a str),
    /// A short text that needs no heading beside it.
    Note(&'a str),
    /// A number, aligned to the right.
    Figure(&'a str),
    /// A text that a narrow screen leaves out.
    MinorText(&'a str),
    /// A number that a narrow screen leaves out.
    MinorFigure(&'a str),
    /// A state, which needs no heading beside it.
    State(&'a str),
    /// Sentences or values, which take the remaining width and wrap between words.
    Prose(&'a str),
    Buttons,
}

/// A row with a cell for each column.
pub struct Row {
    pub cells: Vec<Markup>,
    /// True for something that is over, such as a used code.
    pub is_past: bool,
}

/// The link in a heading that sorts by its column.
pub struct SortLink {
    pub address: String,
    /// `ascending` or `descending`, if the rows are sorted by this column now.
    pub direction: Option<&'static str>,
}

impl From<Vec<Markup>> for Row {
    fn from(cells: Vec<Markup>) -> Row {
        Row { cells, is_past: false }
    }
}

impl Column<'_> {
    fn heading(&self) -> &str {
        match self {
            Column::Buttons => "Actions",
            Column::Text(heading)
            | Column::Note(heading)
            | Column::Figure(heading)
            | Column::MinorText(heading)
            | Column::MinorFigure(heading)
            | Column::State(heading)
            | Column::Prose(heading) => heading,
        }
    }

    fn class(&self) -> Option<&'static str> {
        match self {
            Column::Text(_) => None,
            Column::Note(_) => Some("note"),
            Column::Figure(_) => Some("figure"),
            Column::MinorText(_) => Some("minor"),
            Column::MinorFigure(_) => Some("figure minor"),
            Column::State(_) => Some("state"),
            Column::Prose(_) => Some("prose"),
            Column::Buttons => Some("actions"),
        }
    }

    /// Returns the heading that a narrow screen puts before the value.
    fn label(&self) -> Option<&str> {
        matches!(self, Column::Text(_) | Column::Figure(_)).then(|| self.heading())
    }
}

/// Shows a table. Columns without any content are left out.
pub fn table(columns: &[Column], rows: impl IntoIterator<Item = impl Into<Row>>) -> Markup {
    sortable_table(columns, &[], rows)
}

/// Like [`table`], with links in the headings of the first columns.
pub fn sortable_table(
    columns: &[Column],
    links: &[Option<SortLink>],
    rows: impl IntoIterator<Item = impl Into<Row>>,
) -> Markup {
    let rows: Vec<Row> = rows.into_iter().map(Into::into).collect();
    let has_content = |at: usize| rows.iter().any(|row| row.cells.get(at).is_some_and(|cell| !cell.0.is_empty()));
    let columns: Vec<(usize, &Column)> = columns.iter().enumerate().filter(|(at, _)| has_content(*at)).collect();
    html! {
        div.card.table {
            table {
                thead { tr {
                    @for (at, column) in &columns {
                        @let link = links.get(*at).and_then(Option::as_ref);
                        @let heading = name(column.heading());
                        th class=[column.class()] aria-sort=[link.and_then(|link| link.direction)] {
                            @if let Some(link) = link { a href=(link.address) { (heading) } } @else { (heading) }
                        }
                    }
                } }
                tbody {
                    @for row in &rows {
                        tr class=[row.is_past.then_some("past")] {
                            @for (at, column) in &columns {
                                @let cell = html! { @if let Some(cell) = row.cells.get(*at) { (cell) } };
                                @if *at == 0 { th scope="row" { (cell) } }
                                @else { td class=[column.class()] data-of=[column.label()] { (cell) } }
                            }
                        }
                    }
                }
            }
        }
    }
}
