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
/// A heading has at least this much space below it on its page.
const BELOW_HEADING: f32 = 64.0;

pub(crate) fn render(document: &Document) -> Result<Vec<u8>, RenderError> {
    let mut flow = Flow::new()?;
    flow.paragraph(&document.title, LARGE);
    flow.paragraph(&document.subtitle, LABEL);
    flow.top += 2.0 * PADDING;
    for part in &document.parts {
        match part {
            Part::Heading(text) => heading(&mut flow, text, SECTION, GAP - 2.0 * PADDING),
            Part::Subheading(text) => heading(&mut flow, text, HEADING, PADDING),
            Part::Paragraph(text) => flow.paragraph(text, BODY),
            Part::Note(text) => flow.paragraph(text, SMALL),
            Part::Facts(facts) => {
                for (label, value) in facts {
                    labeled(&mut flow, LABEL_WIDTH, label, value);
                }
            }
            Part::List(items) => {
                for item in items {
                    labeled(&mut flow, BULLET_WIDTH, "•", item);
                }
            }
            Part::Table(content) => table(&mut flow, content),
        }
        flow.top += PADDING;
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

fn heading(flow: &mut Flow, text: &str, style: Style, space_above: f32) {
    flow.top += space_above;
    flow.reserve(style.line_height() + BELOW_HEADING);
    flow.paragraph(text, style);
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
