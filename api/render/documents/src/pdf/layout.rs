//! Arranges the parts of a document on pages.

use super::flow::{
    BODY, Block, COLUMN_HEADING, Cell, Column, FULL, Flow, GAP, HEADING, LABEL, LARGE, LEFT, LIGHT_RULE,
    PADDING, SMALL, STRONG, cell,
};
use super::font::RenderError;
use super::pages::{Anchor, Style};
use crate::document::{Document, PDF_TABLE_ROWS_MAX, Part, Table};

const SECTION: Style = Style { size: 12.0, ..STRONG };
const COLUMN_GAP: f32 = 8.0;
const LABEL_WIDTH: f32 = 120.0;
const BULLET_WIDTH: f32 = 10.0;
/// A taller row may continue on the next page.
const UNBROKEN_HEIGHT_MAX: f32 = 160.0;
const ABOVE_SECTION: f32 = GAP - 2.0 * PADDING;
/// This much of a list stays on the page of its heading.
const BELOW_HEADING: f32 = 64.0;
/// A longer introduction may continue on the next page.
const KEPT_WITH_HEADING_MAX: f32 = 320.0;

pub(crate) fn render(document: &Document) -> Result<Vec<u8>, RenderError> {
    let mut flow = Flow::new()?;
    flow.paragraph(&document.title, LARGE);
    flow.paragraph(&document.subtitle, LABEL);
    flow.top += 2.0 * PADDING;
    let mut rest = document.parts.as_slice();
    while let [part, following @ ..] = rest {
        draw(&mut flow, part, following);
        rest = following;
    }
    if flow.pages.has_replaced {
        let remark = "Characters that this document's font lacks are shown as Unicode numbers, such as [U+4E2D]. The HTML \
                      version has them in full.";
        flow.paragraph(remark, SMALL);
    }
    let names = [document.title.as_str(), document.subtitle.as_str()];
    let footer: Vec<&str> = names.into_iter().filter(|name| !name.is_empty()).collect();
    flow.finish(&document.title, &footer.join(" · "))
}

fn draw(flow: &mut Flow, part: &Part, following: &[Part]) {
    match part {
        Part::Heading(text) => heading(flow, text, SECTION, ABOVE_SECTION, following),
        Part::Subheading(text) => heading(flow, text, HEADING, PADDING, following),
        Part::Paragraph(text) => flow.paragraph(text, BODY),
        Part::Note(text) => flow.paragraph(text, SMALL),
        Part::Facts(facts) => {
            for (label, value) in facts {
                labeled(flow, LABEL_WIDTH, label, value);
            }
        }
        Part::List(items) => {
            for item in items {
                labeled(flow, BULLET_WIDTH, "•", item);
            }
        }
        Part::Table(content) => table(flow, content),
    }
    flow.top += PADDING;
}

fn heading(flow: &mut Flow, text: &str, style: Style, space_above: f32, following: &[Part]) {
    flow.top += space_above;
    let height = text_height(flow, text, style) + introduction_height(flow, following);
    flow.reserve(height.min(KEPT_WITH_HEADING_MAX));
    flow.paragraph(text, style);
}

/// The height of what stays on a heading's page: its subheading, its text, and the first row of its table.
fn introduction_height(flow: &mut Flow, following: &[Part]) -> f32 {
    let mut height = 0.0;
    for (position, part) in following.iter().enumerate() {
        height += match part {
            Part::Subheading(text) if position == 0 => PADDING + text_height(flow, text, HEADING),
            Part::Heading(_) | Part::Subheading(_) => break,
            Part::Paragraph(text) => text_height(flow, text, BODY),
            Part::Note(text) => text_height(flow, text, SMALL),
            Part::Facts(_) | Part::List(_) => return height + BELOW_HEADING,
            Part::Table(table) => {
                let columns = columns(flow, table);
                let headings = flow.block(cells(&columns, &table.headings, COLUMN_HEADING)).height;
                let first =
                    table.rows.first().map_or(0.0, |row| flow.block(cells(&columns, row, BODY)).height);
                return height + headings + first + 5.0 * PADDING;
            }
        };
    }
    height
}

/// The height of a heading or paragraph, with the space below it.
fn text_height(flow: &mut Flow, text: &str, style: Style) -> f32 {
    flow.block(vec![cell(FULL, text, style)]).height + 2.0 * PADDING
}

fn labeled(flow: &mut Flow, width: f32, label: &str, value: &str) {
    let (left, right) = ((Anchor::Left(LEFT), width - PADDING), (Anchor::Left(LEFT + width), FULL.1 - width));
    let whole = flow.block(vec![cell(left, label, LABEL), cell(right, value, BODY)]);
    for block in whole.split(UNBROKEN_HEIGHT_MAX) {
        flow.reserve(block.height);
        flow.draw(&block);
    }
    flow.top += 2.0;
}

/// Draws a table. Its headings are repeated on every page.
fn table(flow: &mut Flow, table: &Table) {
    let columns = columns(flow, table);
    let headings = flow.block(cells(&columns, &table.headings, COLUMN_HEADING));
    let mut needs_headings = true;
    for row in table.rows.iter().take(PDF_TABLE_ROWS_MAX) {
        let blocks: Vec<Block> = flow.block(cells(&columns, row, BODY)).split(UNBROKEN_HEIGHT_MAX);
        for (position, block) in blocks.iter().enumerate() {
            let above = if needs_headings { headings.height + 2.0 * PADDING } else { 0.0 };
            if flow.reserve(above + block.height + 2.0 * PADDING) || needs_headings {
                flow.draw_row(&headings, BODY.gray);
                needs_headings = false;
            }
            flow.top += if position == 0 { PADDING } else { 0.0 };
            flow.draw(block);
        }
        flow.top += PADDING;
        flow.pages.rule(LEFT, LEFT + FULL.1, flow.top, LIGHT_RULE);
    }
    flow.top += PADDING;
    if let omitted @ 1.. = table.rows.len().saturating_sub(PDF_TABLE_ROWS_MAX) {
        flow.paragraph(&format!("{omitted} more rows are in the HTML version."), STRONG);
    }
}

fn cells<'t>(columns: &[Column], texts: &'t [String], style: Style) -> Vec<Cell<'t>> {
    columns.iter().zip(texts).map(|(column, text)| cell(*column, text, style)).collect()
}

/// Narrow columns get the width of their text, and the others share the rest equally.
fn columns(flow: &Flow, table: &Table) -> Vec<Column> {
    let natural = |(position, heading): (usize, &String)| {
        let cells = table.rows.iter().take(PDF_TABLE_ROWS_MAX).filter_map(|row| row.get(position));
        let widths = cells.flat_map(|text| text.lines()).map(|line| flow.pages.measure(line, BODY));
        widths.fold(flow.pages.measure(heading, COLUMN_HEADING), f32::max) + 2.0
    };
    let mut widths: Vec<f32> = table.headings.iter().enumerate().map(natural).collect();
    let count = widths.len();
    let mut free = FULL.1 - COLUMN_GAP * count.saturating_sub(1) as f32;
    let mut narrowest_first: Vec<&mut f32> = widths.iter_mut().collect();
    narrowest_first.sort_by(|one, other| one.total_cmp(other));
    for (done, width) in narrowest_first.into_iter().enumerate() {
        *width = f32::min(*width, free / (count - done) as f32);
        free -= *width;
    }
    let (mut left, mut columns) = (LEFT, Vec::new());
    for (width, is_numeric) in widths.into_iter().zip(table.numeric_columns()) {
        let width = width + free / count as f32;
        columns.push((if is_numeric { Anchor::Right(left + width) } else { Anchor::Left(left) }, width));
        left += width + COLUMN_GAP;
    }
    columns
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_heading_is_on_the_page_of_its_first_row() {
        let mut table = Table::new(["Name", "Remedy"]);
        table.row(["backups", "one\ntwo\nthree\nfour\nfive"]);
        let (heading, following) =
            (Part::Heading("Controls".into()), [Part::Note("a\nb\nc".into()), Part::Table(table)]);
        let mut pages = Vec::new();
        for top in (600..780_u16).step_by(10) {
            let mut flow = Flow::new().unwrap();
            flow.top = top.into();
            draw(&mut flow, &heading, &following);
            let page = flow.pages.current;
            following.iter().for_each(|part| draw(&mut flow, part, &[]));
            assert_eq!(flow.pages.current, page, "{top}");
            pages.push(page);
        }
        pages.dedup();
        assert_eq!(pages, [0, 1]);
    }

    #[test]
    fn a_long_identifier_is_broken_after_an_underscore() {
        let mut flow = Flow::new().unwrap();
        let width = flow.pages.measure("grant_revoked_by", BODY);
        assert_eq!(flow.pages.wrap("grant_revoked_by_review", BODY, width), ["grant_revoked_", "by_review"]);
        assert_eq!(flow.pages.wrap("grant a_grant_revoked", BODY, width), ["grant", "a_grant_revoked"]);
    }
}
