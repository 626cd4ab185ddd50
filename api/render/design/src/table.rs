//! A dense table with a sticky head. On a phone, each row becomes a block of labelled lines.

use maud::{Markup, Render, html};

#[derive(Clone, Copy, PartialEq, Eq)]
enum ColumnKind {
    Text,
    Number,
    Actions,
}

/// A table. The first link of a row is what the keys `j`, `k` and Enter move between and open.
pub struct Table {
    label: String,
    columns: Vec<(String, ColumnKind)>,
    rows: Vec<Markup>,
    empty: Option<Markup>,
    live_url: Option<String>,
}

impl Table {
    /// `label` names the table for screen readers.
    pub fn new(label: &str) -> Self {
        Self { label: label.to_owned(), columns: Vec::new(), rows: Vec::new(), empty: None, live_url: None }
    }

    pub fn column(self, heading: &str) -> Self {
        self.with(heading, ColumnKind::Text)
    }

    /// A column of right-aligned figures.
    pub fn number(self, heading: &str) -> Self {
        self.with(heading, ColumnKind::Number)
    }

    /// A last column for buttons.
    pub fn actions(self) -> Self {
        self.with("Actions", ColumnKind::Actions)
    }

    fn with(mut self, heading: &str, kind: ColumnKind) -> Self {
        self.columns.push((heading.to_owned(), kind));
        self
    }

    /// What to show instead of a table without rows.
    pub fn empty(self, content: impl Render) -> Self {
        Self { empty: Some(content.render()), ..self }
    }

    /// Has the console's script insert rows at the top as server-sent events from `url` deliver them.
    pub fn live(self, url: String) -> Self {
        Self { live_url: Some(url), ..self }
    }

    /// Adds a row, with one cell for each column.
    pub fn push(&mut self, cells: impl IntoIterator<Item = Markup>) {
        self.rows.push(self.row(cells));
    }

    /// Returns a row without adding it.
    pub fn row(&self, cells: impl IntoIterator<Item = Markup>) -> Markup {
        html! {
            tr {
                @for (cell, (heading, kind)) in cells.into_iter().zip(&self.columns) {
                    @match kind {
                        ColumnKind::Text => td data-label=(heading) { div { (cell) } },
                        ColumnKind::Number => td.number data-label=(heading) { div { (cell) } },
                        ColumnKind::Actions => td.row-actions { div.actions { (cell) } },
                    }
                }
            }
        }
    }
}

impl Render for Table {
    fn render(&self) -> Markup {
        if let Some(empty) = self.empty.as_ref().filter(|_| self.rows.is_empty()) {
            return empty.clone();
        }
        html! {
            // It can be scrolled, so it must be reachable by keyboard.
            div.table tabindex="0" role="group" aria-label=(self.label) {
                table {
                    thead { tr {
                        @for (heading, kind) in &self.columns {
                            th.number[*kind == ColumnKind::Number] scope="col" {
                                span.visually-hidden[*kind == ColumnKind::Actions] { (heading) }
                            }
                        }
                    } }
                    tbody data-live=[&self.live_url] { @for row in &self.rows { (row) } }
                }
            }
        }
    }
}
