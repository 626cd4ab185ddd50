//! A statement in the words and numbers that people read, the same in HTML and PDF.

use only1mcp_chargeback::{Line, LineKind, Month, Statement, StatementGroup, StatementShare};
use only1mcp_documents::plain;
use only1mcp_text::grouped;
use only1mcp_text::time::utc_text;

const UNPRICED: &str = "unpriced";

/// Defines a struct of texts that a template can name.
macro_rules! named_texts {
    ($name:ident { $($field:ident),* }) => {
        #[derive(Default)]
        pub(crate) struct $name {
            $(pub(crate) $field: String,)*
        }

        impl $name {
            pub(crate) const NAMES: &[&str] = &[$(stringify!($field)),*];

            pub(crate) fn get(&self, name: &str) -> Option<&str> {
                match name {
                    $(stringify!($field) => Some(&self.$field),)*
                    _ => None,
                }
            }
        }
    };
}

named_texts!(Head {
    title,
    issuer,
    tenant,
    billing_account,
    number,
    cost_center,
    month,
    zone,
    issued_on,
    currency,
    subtotal,
    markup_percent,
    markup,
    total,
    total_caveat,
    unpriced_caveat,
    cost_usd,
    note,
    audit_index,
    draft
});
named_texts!(Row { project, service, model, calls, tokens, amount, mark, corrected_month, quantity, text });

pub(crate) struct View {
    pub(crate) head: Head,
    pub(crate) lines: Vec<Row>,
    pub(crate) corrections: Vec<Row>,
    pub(crate) unpriced: Vec<Row>,
    /// These have only a `text`.
    pub(crate) remarks: Vec<Row>,
}

impl View {
    pub(crate) const LISTS: &[&str] = &["lines", "corrections", "unpriced", "remarks"];

    pub(crate) fn list(&self, name: &str) -> Option<&[Row]> {
        match name {
            "lines" => Some(&self.lines),
            "corrections" => Some(&self.corrections),
            "unpriced" => Some(&self.unpriced),
            "remarks" => Some(&self.remarks),
            _ => None,
        }
    }

    pub(crate) fn of(statement: &Statement, audit_index: Option<u64>) -> Self {
        let terms = &statement.terms;
        let when = |holds: bool, text: &str| if holds { text.to_owned() } else { String::new() };
        let money =
            |amount: &str| if statement.is_unpriced() { UNPRICED.to_owned() } else { grouped(amount) };
        let head = Head {
            title: plain(&terms.title),
            issuer: plain(&terms.issuer),
            tenant: terms.tenant.clone(),
            billing_account: plain(&terms.billing_account),
            number: if audit_index.is_some() { statement.number.clone() } else { "Draft".to_owned() },
            cost_center: cost_center_text(statement),
            month: month_name(&terms.month),
            zone: terms.zone.clone(),
            issued_on: terms.issued_on.clone(),
            currency: terms.currency.clone(),
            subtotal: money(&statement.subtotal),
            markup_percent: terms.markup_percent.clone(),
            markup: when(has_markup(statement), &money(&statement.markup)),
            total: money(&statement.total),
            total_caveat: total_caveat(statement),
            unpriced_caveat: if charges(statement, UNPRICED) {
                "its true cost is not in the total"
            } else {
                "not included in the total"
            }
            .to_owned(),
            cost_usd: money(&statement.cost_usd),
            note: plain(&terms.note),
            audit_index: audit_index.map(|index| index.to_string()).unwrap_or_default(),
            draft: when(
                audit_index.is_none(),
                "Draft: the month is not closed, and amounts can still change.",
            ),
        };
        let rows =
            |wanted: fn(&Line) -> bool| statement.lines.iter().filter(|line| wanted(line)).map(row).collect();
        Self {
            head,
            lines: rows(|line| line.item.kind != LineKind::Correction),
            corrections: rows(|line| line.item.kind == LineKind::Correction),
            unpriced: statement
                .lines
                .iter()
                .filter(|line| line.usage.unpriced_calls > 0)
                .map(unpriced_row)
                .collect(),
            remarks: remarks(statement, audit_index)
                .into_iter()
                .map(|text| Row { text, ..Row::default() })
                .collect(),
        }
    }
}

pub fn cost_center_text(statement: &Statement) -> String {
    if statement.cost_center.is_empty() {
        "Unallocated (no cost center)".to_owned()
    } else {
        plain(&statement.cost_center)
    }
}

/// Returns the total with its currency, as `EUR 1,234.50`.
pub fn total_text(statement: &Statement) -> String {
    match statement.is_unpriced() {
        true => UNPRICED.to_owned(),
        false => format!("{} {}", statement.terms.currency, grouped(&statement.total)),
    }
}

/// A correction can give back the markup of a month that had one.
pub(crate) fn has_markup(statement: &Statement) -> bool {
    let is_zero = |number: &str| number.chars().all(|c| matches!(c, '0' | '.'));
    let has_markup = !is_zero(&statement.terms.markup_percent) || !is_zero(&statement.markup);
    has_markup && !statement.is_unpriced()
}

fn month_name(month: &str) -> String {
    Month::parse(month).map(Month::name).unwrap_or_default()
}

fn count(number: u64) -> String {
    if number == 0 { "–".to_owned() } else { grouped(&number.to_string()) }
}

fn row(Line { item, usage, amount, .. }: &Line) -> Row {
    let (service, model) = match (item.kind, item.service.as_str()) {
        _ if item.is_rest => ("Other, smaller items", ""),
        (LineKind::Unattributed, "unattributed_restart") => {
            ("Unsettled reservations", "after a server restart")
        }
        (LineKind::Unattributed, "node_removed") => ("Unsettled reservations", "of a removed server"),
        (LineKind::Unattributed, _) => ("Unsettled reservations", "closed by an operator"),
        (_, "") => ("Unknown service", ""),
        (_, service) => (service, item.model.as_str()),
    };
    Row {
        project: if item.project.is_empty() { "–".to_owned() } else { item.project.clone() },
        service: service.to_owned(),
        model: plain(model),
        calls: count(usage.calls),
        tokens: count(usage.tokens),
        amount: if usage.is_unpriced() { UNPRICED.to_owned() } else { grouped(amount) },
        mark: if usage.unpriced_calls > 0 && !usage.is_unpriced() { "*" } else { "" }.to_owned(),
        corrected_month: month_name(&item.corrects),
        ..Row::default()
    }
}

fn unpriced_row(line: &Line) -> Row {
    let quantity = |(meter, units): (&String, &u64)| {
        let unit = match meter.as_str() {
            "uncached_input" => "input token",
            "cache_read" => "cache read token",
            "cache_write" => "cache write token",
            "cache_write_1h" => "one-hour cache write token",
            "audio_input" | "audio_output" => "audio token",
            "image_input" | "image_output" => "image token",
            "container" => "container gigabyte",
            "search" => "search request",
            "output" => "output token",
            "reasoning" => "reasoning token",
            "second" => "millisecond",
            "stored_byte" => "stored byte",
            other => other,
        };
        counted(*units, unit)
    };
    Row {
        calls: count(line.usage.unpriced_calls),
        quantity: line.usage.unpriced.iter().map(quantity).collect::<Vec<_>>().join("\n"),
        amount: UNPRICED.to_owned(),
        mark: String::new(),
        ..row(line)
    }
}

fn counted(number: u64, noun: &str) -> String {
    format!("{} {noun}{}", grouped(&number.to_string()), if number == 1 { "" } else { "s" })
}

fn share_text(StatementShare { basis, calls, cost_usd }: &StatementShare) -> String {
    let calls = if *calls == 0 { String::new() } else { format!(" ({})", counted(*calls, "call")) };
    let cost = grouped(cost_usd);
    match basis.as_str() {
        UNPRICED if cost_usd == "0" => format!("unpriced{calls}"),
        UNPRICED => format!("unpriced{calls}, with {cost} USD charged so far and included in the total"),
        "hold" => format!("charged at the hold {cost} USD{calls}"),
        _ => format!("{basis} {cost} USD{calls}"),
    }
}

fn charges(statement: &Statement, basis: &str) -> bool {
    statement.shares.iter().any(|share| share.basis == basis && share.cost_usd != "0")
}

/// Returns what a reader of the total must know about it.
pub fn total_caveat(statement: &Statement) -> String {
    let is_partly_unpriced = statement.unpriced_calls() > 0 && !statement.is_unpriced();
    let is_uncertain = ["estimated", "hold", UNPRICED].into_iter().any(|basis| charges(statement, basis));
    match (statement.total.starts_with('-'), is_partly_unpriced, is_uncertain) {
        (true, true, _) => "Credit; excludes unpriced usage",
        (true, false, _) => "Credit to the cost center",
        (false, true, true) => "Partly estimated or unpriced",
        (false, true, false) => "Excludes unpriced usage",
        (false, false, true) => "Partly estimated",
        (false, false, false) => "",
    }
    .to_owned()
}

fn remarks(statement: &Statement, audit_index: Option<u64>) -> Vec<String> {
    let Statement { terms, lines, .. } = statement;
    let mut remarks = Vec::new();
    if !statement.shares.is_empty() {
        let shares: Vec<String> = statement.shares.iter().map(share_text).collect();
        remarks.push(format!("Basis of the cost before markup: {}.", shares.join("; ")));
    }
    if !statement.groups.is_empty() {
        let text = |one: &StatementGroup| format!("{} {} USD", plain(one.label()), grouped(&one.cost_usd));
        let groups: Vec<String> = statement.groups.iter().map(text).collect();
        remarks.push(format!(
            "Costliest groups in this month's calls, before markup: {}. A call counts for each group that its caller had, \
             and once in the total.",
            groups.join("; ")
        ));
    }
    if lines.iter().any(|line| line.usage.unpriced_calls > 0 && !line.usage.is_unpriced()) {
        remarks.push("* Part of this usage had no price. It is listed under unpriced usage.".to_owned());
    }
    let held = match terms.counts_estimates {
        true => statement.shares.iter().find(|share| share.basis == "hold").map_or(0, |share| share.calls),
        false => lines.iter().fold(0_u64, |sum, line| sum.saturating_add(line.usage.estimated_calls)),
    };
    if held > 0 {
        remarks.push(format!(
            "For {} the usage is unknown, so the reserved maximum is charged.",
            counted(held, "call")
        ));
    }
    if lines.iter().any(|line| line.item.kind == LineKind::Unattributed) {
        remarks.push("Unsettled reservations are budget that a failed server held. Its use is unknown, so it is charged in full.".to_owned());
    }
    if !terms.rate_date.is_empty() {
        remarks.push(format!(
            "Exchange rate: 1 {} = {} USD, valid from {}.",
            terms.currency, terms.usd_per_unit, terms.rate_date
        ));
    }
    if statement.has_earlier_terms {
        remarks.push(
            "Corrections are credited at the markup and exchange rate of the month that they correct."
                .to_owned(),
        );
    }
    if let Some([first, last]) = &terms.days {
        remarks.push(format!("Period: {first} through {last} ({}).", terms.zone));
    }
    remarks.push(format!(
        "Covers costs posted from {} until {}. Later corrections appear on a later statement. Calls that are neither priced nor \
         metered are not recorded.",
        utc_text(terms.starts_at_ms),
        utc_text(terms.ends_at_ms)
    ));
    if !statement.is_unpriced() {
        remarks.push(format!(
            "The exact cost before markup is {} USD. Amounts are rounded so that all statements of the month add up.",
            grouped(&statement.cost_usd)
        ));
    }
    remarks.extend(audit_index.map(|index| {
        format!("Recorded as event {index} of the audit trail. To check this file: only1mcp audit verify --statement FILE --keys KEYS")
    }));
    remarks
}
