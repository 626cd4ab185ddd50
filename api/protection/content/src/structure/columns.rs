//! The labels that a table gives to its cells, in whatever format it is written.

use super::cells::{Cells, Label};
use super::labels::{describes, holds_value};
use crate::bytes::{Offsets, Span, has_digit};

#[derive(Default)]
pub(super) struct Columns<'t> {
    labels: Vec<Option<Label<'t>>>,
    has_labels: bool,
    /// In a table of settings, the column of names and that of their values.
    pair: Option<(usize, usize)>,
}

impl<'t> Columns<'t> {
    pub(super) fn new(cells: &Cells<'t>, header: &[Span]) -> Self {
        let names = || header.iter().map(|name| cells.text.part(name));
        let pair = names().position(holds_value).and_then(|value| {
            Some((names().take(value).rposition(describes).or(value.checked_sub(1))?, value))
        });
        let labels: Vec<_> = header.iter().map(|name| cells.label(name)).collect();
        Self { has_labels: labels.iter().any(Option::is_some), labels, pair }
    }

    pub(super) fn has_labels(&self) -> bool {
        self.has_labels
    }

    pub(super) fn labels(&self, cells: &Cells<'t>, row: &[Span], index: usize) -> Vec<Label<'t>> {
        let neighbor = match (self.pair, row) {
            (Some((name, value)), _) if value == index => row.get(name),
            (None, [name, value]) if index == 1 && has_digit(cells.text.part(value)) => Some(name),
            _ => None,
        };
        let own = self.labels.get(index).cloned().flatten();
        own.into_iter().chain(neighbor.and_then(|name| cells.label(name))).collect()
    }
}

/// Whether a first row names the columns, rather than holding data.
pub(super) fn is_header(text: &str, row: &[Span]) -> bool {
    let is_data = |cell: &&Span| text.part(cell).chars().filter(|one| one.is_numeric()).nth(1).is_some();
    2 * row.iter().filter(is_data).count() < row.len()
}
