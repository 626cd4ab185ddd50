//! Places the parts of a statement from top to bottom, and begins a new page where one is full.

use super::pages::{Anchor, HEIGHT, Pages, Style, WIDTH};
use crate::document::RenderError;
use crate::view::{Head, Row, View};

const LEFT: f32 = 52.0;
const RIGHT: f32 = WIDTH - LEFT;
const TOP: f32 = 52.0;
const BOTTOM: f32 = HEIGHT - 64.0;
/// Above and below the text of a table's row.
const PADDING: f32 = 3.5;
const GAP: f32 = 20.0;

const BODY: Style = Style { size: 8.5, is_bold: false, gray: 0.1 };
const STRONG: Style = Style { is_bold: true, ..BODY };
const LABEL: Style = Style { gray: 0.35, ..BODY };
const SMALL: Style = Style { size: 7.25, ..LABEL };
const COLUMN_HEADING: Style = Style { size: 7.75, ..STRONG };
const HEADING: Style = Style { size: 10.0, ..STRONG };
const LARGE: Style = Style { size: 16.0, ..STRONG };
const LIGHT_RULE: f32 = 0.85;

/// Where a column is, and its width.
type Column = (Anchor, f32);

const PROJECT: Column = (Anchor::Left(LEFT), 92.0);
const SERVICE: Column = (Anchor::Left(LEFT + 100.0), 150.0);
const CALLS: Column = (Anchor::Right(RIGHT - 174.0), 64.0);
const DETAIL: Column = (Anchor::Right(RIGHT - 84.0), 86.0);
const AMOUNT: Column = (Anchor::Right(RIGHT), 80.0);
const MARK: Column = (Anchor::Left(RIGHT + 1.0), 10.0);
const QUANTITY: Column = (Anchor::Right(RIGHT), 170.0);
const FULL: Column = (Anchor::Left(LEFT), RIGHT - LEFT);
const TOTALS_LEFT: f32 = RIGHT - 240.0;

/// Lines that are placed together, each with its distance from the top.
#[derive(Default)]
struct Block {
    lines: Vec<(String, Style, Anchor, f32)>,
    height: f32,
}

/// Texts below one another in a column.
type Cell<'a> = (Column, Vec<(&'a str, Style)>);

struct Layout {
    pages: Pages,
    top: f32,
}

pub(crate) fn render(view: &View) -> Result<Vec<u8>, RenderError> {
    let head = &view.head;
    let mut layout = Layout { pages: Pages::new()?, top: TOP };
    layout.head(head);
    let amount = format!("Amount ({})", head.currency);
    layout.table("Charges", &[(DETAIL, "Tokens"), (AMOUNT, amount.as_str())], &view.lines, |row| {
        [&row.tokens, &row.amount]
    });
    let columns = [(DETAIL, "Charged in"), (AMOUNT, amount.as_str())];
    layout.table("Corrections", &columns, &view.corrections, |row| [&row.corrected_month, &row.amount]);
    layout.totals(head);
    let columns = [(QUANTITY, "Usage without a price")];
    layout
        .table("Unpriced usage (not included in the total)", &columns, &view.unpriced, |row| [&row.quantity]);
    layout.paragraphs([head.note.as_str()], BODY);
    layout.paragraphs(view.remarks.iter().map(|remark| remark.text.as_str()), SMALL);
    if layout.pages.has_replaced {
        let remark = "Characters that this document's font lacks are shown as Unicode numbers, such as [U+4E2D]. The HTML and \
                      CSV versions have them in full.";
        layout.paragraph(remark, SMALL);
    }
    layout.footers(head);
    layout.pages.finish(&format!("{} {}", head.title, head.number))
}

fn cell(column: Column, text: &str, style: Style) -> Cell<'_> {
    (column, vec![(text, style)])
}

impl Layout {
    fn block(&mut self, cells: Vec<Cell<'_>>) -> Block {
        let mut block = Block::default();
        for ((anchor, width), texts) in cells {
            let mut top = 0.0;
            for (text, mut style) in texts {
                // A number that is broken into lines would be misread, so it gets smaller instead.
                let is_number = text.chars().all(|c| c.is_ascii_digit() || "-,.".contains(c));
                let natural = self.pages.measure(text, style) + 1.0;
                if matches!(anchor, Anchor::Right(_)) && is_number && natural > width {
                    style.size *= (width - 1.0) / natural;
                }
                for line in self.pages.wrap(text, style, width) {
                    block.lines.push((line, style, anchor, top));
                    top += style.line_height();
                }
            }
            block.height = block.height.max(top);
        }
        block
    }

    /// Begins a new page unless `height` fits on this one. Returns whether it did.
    fn reserve(&mut self, height: f32) -> bool {
        let is_full = self.top + height > BOTTOM;
        if is_full {
            self.pages.add_page();
            self.top = TOP;
        }
        is_full
    }

    fn draw(&mut self, block: &Block) {
        for (line, style, anchor, top) in &block.lines {
            self.pages.text(line, *style, *anchor, self.top + top);
        }
        self.top += block.height;
    }

    fn place(&mut self, cells: Vec<Cell<'_>>) {
        let block = self.block(cells);
        self.reserve(block.height);
        self.draw(&block);
    }

    fn draw_row(&mut self, block: &Block, rule_gray: f32) {
        self.top += PADDING;
        self.draw(block);
        self.top += PADDING;
        self.pages.rule(LEFT, RIGHT, self.top, rule_gray);
    }

    fn head(&mut self, head: &Head) {
        // An issuer of many short lines would leave the page.
        let issuer = if head.issuer.lines().count() > 12 {
            head.issuer.replace('\n', " ")
        } else {
            head.issuer.clone()
        };
        let title = cell((Anchor::Left(LEFT), 290.0), &head.title, LARGE);
        self.place(vec![title, cell((Anchor::Right(RIGHT), 190.0), &issuer, BODY)]);
        if !head.draft.is_empty() {
            self.paragraphs([head.draft.as_str()], HEADING);
        }
        self.top += GAP;
        let label = format!("Total ({})", head.currency);
        let total =
            vec![(label.as_str(), LABEL), (head.total.as_str(), LARGE), (head.total_caveat.as_str(), SMALL)];
        let (total, top) = (self.block(vec![((Anchor::Right(RIGHT), 150.0), total)]), self.top);
        self.draw(&total);
        self.top = top;
        let period = format!("{} ({})", head.month, head.zone);
        for (label, value, style) in [
            ("Cost center", &head.cost_center, STRONG),
            ("Statement no.", &head.number, BODY),
            ("Period", &period, BODY),
            ("Date of issue", &head.issued_on, BODY),
            ("Tenant", &head.tenant, BODY),
        ] {
            self.place(vec![cell(PROJECT, label, LABEL), cell((SERVICE.0, 235.0), value, style)]);
            self.top += 2.0;
        }
    }

    /// Draws the rows by project and service, with further `columns`. The headings are repeated on every page.
    fn table<const N: usize>(
        &mut self,
        title: &str,
        columns: &[(Column, &str); N],
        rows: &[Row],
        values: fn(&Row) -> [&String; N],
    ) {
        let common = [(PROJECT, "Project"), (SERVICE, "Service"), (CALLS, "Calls")];
        let headings = common.iter().chain(columns).map(|(column, text)| cell(*column, text, COLUMN_HEADING));
        let headings = self.block(headings.collect());
        for (position, row) in rows.iter().enumerate() {
            let service = (SERVICE, vec![(row.service.as_str(), BODY), (row.model.as_str(), SMALL)]);
            let mut cells = vec![cell(PROJECT, &row.project, BODY), service, cell(CALLS, &row.calls, BODY)];
            cells
                .extend(columns.iter().zip(values(row)).map(|((column, _), text)| cell(*column, text, BODY)));
            cells.push(cell(MARK, &row.mark, BODY));
            let block = self.block(cells);
            let height = block.height + 2.0 * PADDING;
            if position == 0 {
                self.top += GAP;
                self.reserve(HEADING.line_height() + headings.height + 2.0 * PADDING + height);
                self.place(vec![cell(FULL, title, HEADING)]);
                self.draw_row(&headings, BODY.gray);
            } else if self.reserve(height) {
                self.place(vec![cell(FULL, &format!("{title}, continued"), HEADING)]);
                self.draw_row(&headings, BODY.gray);
            }
            self.draw_row(&block, LIGHT_RULE);
        }
    }

    fn totals(&mut self, head: &Head) {
        let (label, amount) = ((Anchor::Left(TOTALS_LEFT), 120.0), (Anchor::Right(RIGHT), 116.0));
        self.top += 10.0;
        self.reserve(3.0 * (BODY.line_height() + 2.0 * PADDING));
        if !head.markup.is_empty() {
            let markup = format!("Markup ({}%)", head.markup_percent);
            for (text, value) in [("Subtotal", &head.subtotal), (markup.as_str(), &head.markup)] {
                self.place(vec![cell(label, text, BODY), cell(amount, value, BODY)]);
                self.top += PADDING;
            }
            self.pages.rule(TOTALS_LEFT, RIGHT, self.top, BODY.gray);
            self.top += PADDING;
        }
        self.place(vec![
            cell(label, &format!("Total ({})", head.currency), STRONG),
            cell(amount, &head.total, STRONG),
        ]);
    }

    fn paragraphs<'a>(&mut self, texts: impl IntoIterator<Item = &'a str>, style: Style) {
        for (position, text) in texts.into_iter().filter(|text| !text.is_empty()).enumerate() {
            self.top += if position == 0 { GAP } else { 0.0 };
            self.paragraph(text, style);
        }
    }

    fn paragraph(&mut self, text: &str, style: Style) {
        for line in self.pages.wrap(text, style, FULL.1) {
            self.reserve(style.line_height());
            self.pages.text(&line, style, FULL.0, self.top);
            self.top += style.line_height();
        }
        self.top += 2.5;
    }

    /// Each page says which statement it belongs to.
    fn footers(&mut self, head: &Head) {
        let name = format!("{} · {} · {}", head.number, head.month, head.cost_center);
        let lines = self.pages.wrap(&name, SMALL, 400.0);
        let name = lines.first().cloned().unwrap_or_default() + if lines.len() > 1 { " …" } else { "" };
        let (count, top) = (self.pages.count(), BOTTOM + 22.0);
        for page in 0..count {
            self.pages.current = page;
            self.pages.text(&name, SMALL, Anchor::Left(LEFT), top);
            self.pages.text(&format!("Page {} of {count}", page + 1), SMALL, Anchor::Right(RIGHT), top);
        }
    }
}
