//! A dense table with a sticky head. On a phone, each row becomes a block of labelled lines.

use maud::{Markup, Render, html};

use crate::{icon, icons, sort};

/// The name of the checkboxes of rows.
pub const SELECTED_FIELD: &str = "selected";
/// A cell with a longer word may break it anywhere. Other cells keep their words whole.
const LONG_WORD_CHARS: usize = 32;

/// The checkbox of a row.
#[derive(Clone, Copy)]
pub struct Selection<'a> {
    pub value: &'a str,
    /// Names the row for screen readers.
    pub label: &'a str,
    pub is_checked: bool,
}

struct Row {
    cells: Vec<Markup>,
    /// The fields of a [`Selection`].
    selection: Option<(String, String, bool)>,
}

/// The heading of a sortable column.
pub struct Heading {
    pub url: String,
    /// `None` unless the table is sorted by this column.
    pub is_descending: Option<bool>,
}

/// What to show of a table.
#[derive(Default)]
pub struct TableView<'a> {
    /// The positions of the rows, in their order.
    pub rows: &'a [usize],
    /// By column.
    pub headings: Vec<Option<Heading>>,
    /// The id of the form that the checkboxes belong to, if it is not around the table.
    pub form: Option<&'a str>,
    pub hides_checkboxes: bool,
}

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
    rows: Vec<Row>,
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
        self.rows.push(Row { cells: cells.into_iter().collect(), selection: None });
    }

    /// Adds a row that begins with a checkbox.
    pub fn push_selectable(&mut self, selection: Selection<'_>, cells: impl IntoIterator<Item = Markup>) {
        let selection = Some((selection.value.to_owned(), selection.label.to_owned(), selection.is_checked));
        self.rows.push(Row { cells: cells.into_iter().collect(), selection });
    }

    /// Returns a row without adding it.
    pub fn row(&self, cells: impl IntoIterator<Item = Markup>) -> Markup {
        self.row_markup(&Row { cells: cells.into_iter().collect(), selection: None }, &TableView::default())
    }

    pub fn row_count(&self) -> usize {
        self.rows.len()
    }

    pub fn has_checkboxes(&self) -> bool {
        self.rows.iter().any(|row| row.selection.is_some())
    }

    /// Returns the headings of the columns before the buttons.
    pub fn headings(&self) -> impl Iterator<Item = &str> {
        self.columns
            .iter()
            .take_while(|(_, kind)| *kind != ColumnKind::Actions)
            .map(|(heading, _)| heading.as_str())
    }

    /// Returns the positions of all rows, sorted by the values of a column.
    pub fn order(&self, column: usize, is_descending: bool) -> Vec<usize> {
        let cells: Vec<&str> =
            self.rows.iter().map(|row| row.cells.get(column).map_or("", |cell| cell.0.as_str())).collect();
        sort::order(&cells, matches!(self.columns.get(column), Some((_, ColumnKind::Number))), is_descending)
    }

    pub fn render_view(&self, view: &TableView<'_>) -> Markup {
        if let Some(empty) = self.empty.as_ref().filter(|_| self.rows.is_empty()) {
            return empty.clone();
        }
        let is_selectable = !view.hides_checkboxes && self.has_checkboxes();
        html! {
            // It can be scrolled, so it must be reachable by keyboard.
            div.table.selectable[is_selectable] tabindex="0" role="group" aria-label=(self.label) {
                table {
                    thead { tr {
                        @for (index, (text, kind)) in self.columns.iter().enumerate() {
                            (head(text, *kind, view.headings.get(index).and_then(Option::as_ref), is_selectable && index == 0))
                        }
                    } }
                    tbody data-live=[&self.live_url] {
                        @for row in view.rows.iter().filter_map(|position| self.rows.get(*position)) { (self.row_markup(row, view)) }
                    }
                }
            }
        }
    }

    fn row_markup(&self, row: &Row, view: &TableView<'_>) -> Markup {
        let selection = row.selection.as_ref().filter(|_| !view.hides_checkboxes);
        html! {
            tr {
                @for (index, (cell, (heading, kind))) in row.cells.iter().zip(&self.columns).enumerate() {
                    @match kind {
                        ColumnKind::Text => td data-label=(heading) {
                            @if let Some((value, label, is_checked)) = selection.filter(|_| index == 0) {
                                label.row-select data-no-draft {
                                    input type="checkbox" name=(SELECTED_FIELD) value=(value) form=[view.form]
                                        aria-label={ "Select " (label) } checked[*is_checked];
                                }
                            }
                            div class=[has_long_word(cell).then_some("long-word")] { (cell) }
                        },
                        ColumnKind::Number => td.number data-label=(heading) { div { (cell) } },
                        ColumnKind::Actions => td.row-actions { div.actions { (cell) } },
                    }
                }
            }
        }
    }
}

fn head(text: &str, kind: ColumnKind, heading: Option<&Heading>, selects_all: bool) -> Markup {
    let (direction, arrow) = match heading.and_then(|heading| heading.is_descending) {
        Some(true) => (Some("descending"), icons::LuArrowDown),
        Some(false) => (Some("ascending"), icons::LuArrowUp),
        None => (None, icons::LuChevronsUpDown),
    };
    html! {
        th.number[kind == ColumnKind::Number] scope="col" aria-sort=[direction] {
            @if selects_all { label.row-select data-no-draft { input type="checkbox" data-select-all aria-label="Select all"; } }
            @if let Some(heading) = heading {
                a.sort href=(heading.url) title="Sort by this column" { (text) (icon(arrow)) }
            } @else {
                span.visually-hidden[kind == ColumnKind::Actions] { (text) }
            }
        }
    }
}

fn has_long_word(cell: &Markup) -> bool {
    sort::plain_text(&cell.0).split(' ').any(|word| word.chars().nth(LONG_WORD_CHARS).is_some())
}

impl Render for Table {
    fn render(&self) -> Markup {
        self.render_view(&TableView { rows: &Vec::from_iter(0..self.rows.len()), ..TableView::default() })
    }
}
