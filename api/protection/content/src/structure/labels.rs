//! Labels the values of a tree: by their names, by their columns, and by siblings such as `name` beside `value`.

use super::cells::{Cells, Label, Style};
use super::columns::{Columns, is_header};
use super::tree::{Branch, Kind};
use super::{codes, wrappers};
use crate::bytes::{Offsets, Span, is_one_of};

const LABELS_MAX: usize = 8;
/// Reaches the code in FHIR's `type.coding[].code`.
const DESCRIPTION_DEPTH: usize = 4;
const HEADERS: [&str; 7] = ["columns", "cols", "column_names", "columnNames", "header", "headers", "fields"];

/// Whether a member of this name says nothing about its value, so that its parent or siblings label it.
pub fn is_generic_name(name: &str) -> bool {
    holds_value(name) || is_number(name) || wrappers::is_wrapper(name)
}

pub(super) fn holds_value(name: &str) -> bool {
    ends_with(name, "value")
        || is_one_of(
            name,
            &["values", "valueString", "valueInteger", "valueIdentifier", "val", "answer", "#text"],
        )
        || matches!(name, "S" | "N")
}

pub(super) fn describes(name: &str) -> bool {
    ["name", "key", "type"].iter().any(|word| ends_with(name, word))
        || is_one_of(
            name,
            &[
                "label", "field", "system", "coding", "code", "text", "display", "title", "question", "url",
                "root",
            ],
        )
}

/// Whether labels can pass between the elements of a list of this name and what surrounds the list.
pub(super) fn passes_labels(name: &str) -> bool {
    is_item(name) || is_generic_name(name) || describes(name) || is_one_of(name, &HEADERS)
}

fn is_item(name: &str) -> bool {
    matches!(name, "" | "item" | "string")
}

fn is_number(name: &str) -> bool {
    is_one_of(name, &["number", "no"])
}

fn ends_with(name: &str, word: &str) -> bool {
    name.tail(name.len().saturating_sub(word.len())).eq_ignore_ascii_case(word.as_bytes())
}

/// Moves the values of `branch` to `cells`. `labels` are its own, and `columns` those of any rows in it.
pub(super) fn assign<'t>(
    cells: &mut Cells<'t>,
    branch: Branch<'_>,
    mut labels: Vec<Label<'t>>,
    columns: Option<&Columns<'t>>,
) {
    labels.truncate(LABELS_MAX);
    match branch.node.kind {
        Kind::Leaf(style) => cells.push(branch.node.span.clone(), style, labels),
        _ if labels.is_empty()
            && !columns.is_some_and(Columns::has_labels)
            && !cells.wants(&branch.node.span) => {}
        Kind::List => list(cells, branch, &labels, columns),
        Kind::Object => object(cells, branch, &labels),
    }
}

fn own_label<'t>(cells: &Cells<'t>, branch: Branch<'_>) -> Vec<Label<'t>> {
    let is_known = cells.is_indirect && branch.is_leaf();
    cells.label(&branch.node.name).filter(|_| !is_known).into_iter().collect()
}

fn object<'t>(cells: &mut Cells<'t>, branch: Branch<'_>, inherited: &[Label<'t>]) {
    let text = cells.text;
    let name = |child: Branch<'_>| text.part(&child.node.name);
    let is_value = |child: Branch<'_>| match name(child) {
        // The text of an element, and the attribute in which CDA keeps an identifier.
        "" | "extension" => child.is_leaf(),
        other => holds_value(other) || is_number(other),
    };
    let header =
        branch.children().find(|child| child.node.kind == Kind::List && is_one_of(name(*child), &HEADERS));
    let columns = header.map(|header| Columns::new(cells, &captions(text, header)));
    // Where pairs follow each other in one container, each value has only the description before it.
    let mut values = branch.children().filter(|child| is_value(*child)).map(name);
    let is_sequence = values.next().map(|first| values.any(|other| other == first));
    let mut described = Vec::new();
    if is_sequence == Some(false) {
        for child in branch.children().filter(|child| describes(name(*child))) {
            describe(cells, child, false, DESCRIPTION_DEPTH, &mut described);
        }
    }
    let (mut has_served, mut subject, is_frame) = (false, None, wrappers::is_frame(text, branch));
    for child in branch.children() {
        let mut labels = own_label(cells, child);
        let own_count = labels.len();
        if is_frame && own_count > 0 && wrappers::is_column(text, child) {
            for cell in child.children() {
                assign(cells, cell, [own_label(cells, cell), labels.clone()].concat(), None);
            }
            continue;
        }
        if is_value(child) {
            labels.extend_from_slice(&described);
            has_served = true;
        } else if is_sequence == Some(true) && describes(name(child)) {
            if std::mem::take(&mut has_served) {
                described.clear();
            }
            describe(cells, child, false, DESCRIPTION_DEPTH, &mut described);
        }
        if is_number(name(child)) {
            labels.extend(inherited.iter().map(|label| Label::from(format!("{label} number"))));
        } else if is_value(child) || is_item(name(child)) {
            labels.extend_from_slice(inherited);
        } else if wrappers::wraps(text, child) {
            let subject = subject.get_or_insert_with(|| wrappers::subject(text, branch));
            labels.extend(subject.and_then(|one| cells.label(&one.node.span)));
            labels.extend_from_slice(inherited);
        }
        if child.node.kind == Kind::Leaf(Style::Assigned)
            && labels.len() > own_count
            && is_literal(text, child)
        {
            cells.push(child.node.span.clone(), Style::Bare, labels);
        } else {
            assign(cells, child, labels, columns.as_ref());
        }
    }
}

/// Tells `value: abc` in YAML from an expression in source code.
fn is_literal(text: &str, leaf: Branch<'_>) -> bool {
    let value = text.part(&leaf.node.span);
    value.starts_with(char::is_numeric)
        || (text.at(leaf.node.name.end) == b':' && !value.ends_with([',', ';', ')']))
}

fn describe<'t>(
    cells: &Cells<'t>,
    branch: Branch<'_>,
    in_coding: bool,
    depth_left: usize,
    labels: &mut Vec<Label<'t>>,
) {
    let in_coding = in_coding || cells.text.part(&branch.node.name) == "coding";
    if branch.is_leaf() && labels.len() < LABELS_MAX {
        let written = cells.text.part(&branch.node.span);
        let known = codes::of_system(written).or_else(|| codes::of_type(written).filter(|_| in_coding));
        labels.extend(known.map(Label::from).or_else(|| cells.label(&branch.node.span)));
    }
    let Some(left) = depth_left.checked_sub(1) else { return };
    for child in branch.children() {
        let name = cells.text.part(&child.node.name);
        if matches!(name, "" | "value") || describes(name) {
            describe(cells, child, in_coding, left, labels);
        }
    }
}

fn list<'t>(cells: &mut Cells<'t>, branch: Branch<'_>, inherited: &[Label<'t>], given: Option<&Columns<'t>>) {
    let (text, none, mut first) = (cells.text, Columns::default(), None);
    for child in branch.children() {
        if child.node.kind != Kind::List {
            let labels =
                if child.node.name.is_empty() { inherited.to_vec() } else { own_label(cells, child) };
            assign(cells, child, labels, None);
            continue;
        }
        let (row, mut index) = (captions(text, child), 0);
        for cell in child.children() {
            let mut labels = own_label(cells, cell);
            if cell.node.name.is_empty() {
                labels = given.or(first.as_ref()).unwrap_or(&none).labels(cells, &row, index);
                labels.extend_from_slice(inherited);
                index += 1;
            }
            assign(cells, cell, labels, None);
        }
        first.get_or_insert_with(|| {
            if is_header(text, &row) { Columns::new(cells, &row) } else { Columns::default() }
        });
    }
}

/// Returns the text of each element of a row. That of `{"name": "ssn"}` and of `<th>ssn</th>` is `ssn`.
fn captions(text: &str, row: Branch<'_>) -> Vec<Span> {
    let is_caption = |one: &Branch<'_>| {
        one.is_leaf() && is_one_of(text.part(&one.node.name), &["", "name", "label", "text"])
    };
    let elements = row.children().filter(|cell| cell.node.name.is_empty());
    let caption = elements.map(|cell| [cell].into_iter().chain(cell.children()).find(is_caption));
    caption.map(|leaf| leaf.map_or(0..0, |leaf| leaf.node.span.clone())).collect()
}
