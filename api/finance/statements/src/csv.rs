//! A statement as one table, whose column `amount` adds up to its total. Source: RFC 4180.

use only1mcp_chargeback::{Line, LineKind, Statement};
use only1mcp_text::csv_field;

/// The byte order mark makes spreadsheets read the file as UTF-8.
const HEADER: &str = "\u{feff}statement,tenant,month,cost_center,kind,corrected_month,project,service,model,calls,tokens,\
                      estimated_calls,pricing,unpriced_calls,unpriced_usage,cost_usd,amount,currency";
const BASIS_HEADER: &str = ",reported_usd,estimated_usd,hold_usd,unpriced_charged_usd";

pub(crate) fn render(statement: &Statement, is_draft: bool) -> String {
    let Statement { number, cost_center, terms, lines, markup, .. } = statement;
    let number = if is_draft { "draft" } else { number };
    // Statements without these columns must keep their bytes.
    let account = Some(terms.billing_account.as_str()).filter(|account| !account.is_empty());
    let basis_header = if terms.shows_basis { BASIS_HEADER } else { "" };
    let mut text = format!("{HEADER}{basis_header}{}\r\n", account.map_or("", |_| ",billing_account"));
    let mut row = |cells: [String; 13], shares: [&str; 4]| {
        let common = [number, terms.tenant.as_str(), terms.month.as_str(), cost_center.as_str()];
        let all = common.into_iter().chain(cells.iter().map(String::as_str)).chain([terms.currency.as_str()]);
        let all = all.chain(shares.into_iter().filter(|_| terms.shows_basis)).chain(account);
        text.push_str(&all.map(csv_field).collect::<Vec<_>>().join(","));
        text.push_str("\r\n");
    };
    lines.iter().for_each(|line| row(cells(line), shares(line)));
    if crate::view::has_markup(statement) {
        let mut cells: [String; 13] = Default::default();
        let [kind, .., amount] = &mut cells;
        (*kind, *amount) = ("markup".to_owned(), markup.clone());
        row(cells, [""; 4]);
    }
    text
}

fn shares(line: &Line) -> [&str; 4] {
    ["reported", "estimated", "hold", "unpriced"].map(|basis| match basis {
        _ if line.usage.is_unpriced() => "",
        "reported" if line.basis_usd.is_empty() => line.cost_usd.as_str(),
        _ => line.basis_usd.get(basis).map_or("0", String::as_str),
    })
}

fn cells(Line { item, usage, cost_usd, amount, .. }: &Line) -> [String; 13] {
    let kind = match item.kind {
        LineKind::Usage => "usage",
        LineKind::Unattributed => "unattributed",
        LineKind::Correction => "correction",
    };
    let pricing = match usage.unpriced_calls {
        _ if usage.is_unpriced() => "unpriced",
        0 => "priced",
        _ => "partly_unpriced",
    };
    let unpriced: Vec<String> =
        usage.unpriced.iter().map(|(meter, units)| format!("{meter}={units}")).collect();
    let money = |text: &String| if usage.is_unpriced() { String::new() } else { text.clone() };
    [
        kind.to_owned(),
        item.corrects.clone(),
        item.project.clone(),
        if item.is_rest { "(other)".to_owned() } else { item.service.clone() },
        item.model.clone(),
        usage.calls.to_string(),
        usage.tokens.to_string(),
        usage.estimated_calls.to_string(),
        pricing.to_owned(),
        usage.unpriced_calls.to_string(),
        unpriced.join(" "),
        money(cost_usd),
        money(amount),
    ]
}
