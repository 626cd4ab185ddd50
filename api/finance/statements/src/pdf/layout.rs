//! Places the parts of a statement from top to bottom.

use only1mcp_documents::RenderError;
use only1mcp_documents::pdf::{
    Anchor, BODY, COLUMN_HEADING, Column, FULL, Flow, GAP, HEADING, LABEL, LARGE, LEFT, LIGHT_RULE, PADDING,
    RIGHT, SMALL, STRONG, Style, cell,
};

use crate::view::{Head, Row, View};

const PROJECT: Column = (Anchor::Left(LEFT), 92.0);
const SERVICE: Column = (Anchor::Left(LEFT + 100.0), 150.0);
const CALLS: Column = (Anchor::Right(RIGHT - 174.0), 64.0);
const DETAIL: Column = (Anchor::Right(RIGHT - 84.0), 86.0);
const AMOUNT: Column = (Anchor::Right(RIGHT), 80.0);
const MARK: Column = (Anchor::Left(RIGHT + 1.0), 10.0);
const QUANTITY: Column = (Anchor::Right(RIGHT), 170.0);
const TOTALS_LEFT: f32 = RIGHT - 240.0;

pub(crate) fn render(view: &View) -> Result<Vec<u8>, RenderError> {
    let head = &view.head;
    let mut flow = Flow::new()?;
    heading(&mut flow, head);
    let amount = format!("Amount ({})", head.currency);
    table(&mut flow, "Charges", &[(DETAIL, "Tokens"), (AMOUNT, amount.as_str())], &view.lines, |row| {
        [&row.tokens, &row.amount]
    });
    let columns = [(DETAIL, "Charged in"), (AMOUNT, amount.as_str())];
    table(&mut flow, "Corrections", &columns, &view.corrections, |row| [&row.corrected_month, &row.amount]);
    totals(&mut flow, head);
    let columns = [(QUANTITY, "Usage without a price")];
    table(
        &mut flow,
        &format!("Unpriced usage ({})", view.head.unpriced_caveat),
        &columns,
        &view.unpriced,
        |row| [&row.quantity],
    );
    paragraphs(&mut flow, [head.note.as_str()], BODY);
    paragraphs(&mut flow, view.remarks.iter().map(|remark| remark.text.as_str()), SMALL);
    if flow.pages.has_replaced {
        let remark = "Characters that this document's font lacks are shown as Unicode numbers, such as [U+4E2D]. The HTML and \
                      CSV versions have them in full.";
        flow.paragraph(remark, SMALL);
    }
    let footer = format!("{} · {} · {}", head.number, head.month, head.cost_center);
    flow.finish(&format!("{} {}", head.title, head.number), &footer)
}

fn heading(flow: &mut Flow, head: &Head) {
    // An issuer of many short lines would leave the page.
    let issuer =
        if head.issuer.lines().count() > 12 { head.issuer.replace('\n', " ") } else { head.issuer.clone() };
    let title = cell((Anchor::Left(LEFT), 290.0), &head.title, LARGE);
    flow.place(vec![title, cell((Anchor::Right(RIGHT), 190.0), &issuer, BODY)]);
    if !head.draft.is_empty() {
        paragraphs(flow, [head.draft.as_str()], HEADING);
    }
    flow.top += GAP;
    let label = format!("Total ({})", head.currency);
    let total =
        vec![(label.as_str(), LABEL), (head.total.as_str(), LARGE), (head.total_caveat.as_str(), SMALL)];
    let (total, top) = (flow.block(vec![((Anchor::Right(RIGHT), 150.0), total)]), flow.top);
    flow.draw(&total);
    flow.top = top;
    let period = format!("{} ({})", head.month, head.zone);
    let facts = [
        ("Cost center", &head.cost_center, STRONG),
        ("Statement no.", &head.number, BODY),
        ("Period", &period, BODY),
        ("Date of issue", &head.issued_on, BODY),
        ("Tenant", &head.tenant, BODY),
    ];
    let account =
        (!head.billing_account.is_empty()).then_some(("Billing account", &head.billing_account, BODY));
    for (label, value, style) in facts.into_iter().chain(account) {
        flow.place(vec![cell(PROJECT, label, LABEL), cell((SERVICE.0, 235.0), value, style)]);
        flow.top += 2.0;
    }
}

/// Draws the rows by project and service, with further `columns`. The headings are repeated on every page.
fn table<const N: usize>(
    flow: &mut Flow,
    title: &str,
    columns: &[(Column, &str); N],
    rows: &[Row],
    values: fn(&Row) -> [&String; N],
) {
    let common = [(PROJECT, "Project"), (SERVICE, "Service"), (CALLS, "Calls")];
    let headings = common.iter().chain(columns).map(|(column, text)| cell(*column, text, COLUMN_HEADING));
    let headings = flow.block(headings.collect());
    for (position, row) in rows.iter().enumerate() {
        let service = (SERVICE, vec![(row.service.as_str(), BODY), (row.model.as_str(), SMALL)]);
        let mut cells = vec![cell(PROJECT, &row.project, BODY), service, cell(CALLS, &row.calls, BODY)];
        cells.extend(columns.iter().zip(values(row)).map(|((column, _), text)| cell(*column, text, BODY)));
        cells.push(cell(MARK, &row.mark, BODY));
        let block = flow.block(cells);
        let height = block.height + 2.0 * PADDING;
        if position == 0 {
            flow.top += GAP;
            flow.reserve(HEADING.line_height() + headings.height + 2.0 * PADDING + height);
            flow.place(vec![cell(FULL, title, HEADING)]);
            flow.draw_row(&headings, BODY.gray);
        } else if flow.reserve(height) {
            flow.place(vec![cell(FULL, &format!("{title}, continued"), HEADING)]);
            flow.draw_row(&headings, BODY.gray);
        }
        flow.draw_row(&block, LIGHT_RULE);
    }
}

fn totals(flow: &mut Flow, head: &Head) {
    let (label, amount) = ((Anchor::Left(TOTALS_LEFT), 120.0), (Anchor::Right(RIGHT), 116.0));
    flow.top += 10.0;
    flow.reserve(3.0 * (BODY.line_height() + 2.0 * PADDING));
    if !head.markup.is_empty() {
        let markup = format!("Markup ({}%)", head.markup_percent);
        for (text, value) in [("Subtotal", &head.subtotal), (markup.as_str(), &head.markup)] {
            flow.place(vec![cell(label, text, BODY), cell(amount, value, BODY)]);
            flow.top += PADDING;
        }
        flow.pages.rule(TOTALS_LEFT, RIGHT, flow.top, BODY.gray);
        flow.top += PADDING;
    }
    flow.place(vec![
        cell(label, &format!("Total ({})", head.currency), STRONG),
        cell(amount, &head.total, STRONG),
    ]);
}

fn paragraphs<'a>(flow: &mut Flow, texts: impl IntoIterator<Item = &'a str>, style: Style) {
    for (position, text) in texts.into_iter().filter(|text| !text.is_empty()).enumerate() {
        flow.top += if position == 0 { GAP } else { 0.0 };
        flow.paragraph(text, style);
    }
}
