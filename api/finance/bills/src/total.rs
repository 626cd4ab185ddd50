//! Recognizes the rows that repeat other rows or add a tax to them, and checks the totals.

use csv::StringRecord;
use only1mcp_domain::money::PicoUsd;

use crate::amount;
use crate::bill::BillError;
use crate::columns::{Columns, without_currency};
use crate::item::Role;
use crate::table::{cell, words};

/// As [`without_currency`] returns them.
const TOTALS: [&str; 8] =
    ["total", "totals", "grandtotal", "totaldue", "totalamount", "sum", "summe", "gesamt"];
/// For a tax that neither states its rate nor stands between two totals.
const TAXES: &str = "tax taxes vat gst hst mwst ust mehrwertsteuer umsatzsteuer tva iva btw moms";
const HALF_CENT: u128 = 5_000_000_000;

fn has_label(row: &StringRecord, columns: &Columns<'_>, labels: &[&str]) -> bool {
    let is_label = |text: &str| labels.contains(&without_currency(text).as_str());
    let name = columns.name_in(row);
    if name.is_empty() { row.iter().any(is_label) } else { is_label(name) }
}

/// A provider's dated row is a charge, whatever its name.
fn is_providers_charge(row: &StringRecord, columns: &Columns<'_>) -> bool {
    columns.format.is_of_provider()
        && columns.date.is_some_and(|column| cell(row, column).contains(|c: char| c.is_ascii_digit()))
}

/// Whether the row says that it is a total, so that it must add up.
pub(crate) fn is_total(row: &StringRecord, columns: &Columns<'_>) -> bool {
    if is_providers_charge(row, columns) {
        return false;
    }
    // A spreadsheet labels a subtotal "NAME Total".
    has_label(row, columns, &TOTALS)
        || has_label(row, columns, &["subtotal"])
        || columns.name_in(row).ends_with(" Total")
}

/// Follows the rows of a bill, to find its totals and taxes in any language.
#[derive(Default)]
pub(crate) struct Sums {
    charges: i128,
    taxes: i128,
    /// Of the totals that were found by their amounts.
    repeated: i128,
    /// The charges since the last total, and the amount of that total.
    section: i128,
    last_total: i128,
    rows: u64,
    last_name: String,
    /// The number of rows since a total of all charges, unless one of them may be a model.
    additions: Option<usize>,
}

impl Sums {
    /// Returns the role of the next row.
    pub(crate) fn add(&mut self, row: &StringRecord, columns: &Columns<'_>, amount: i128) -> Role {
        let name = Some(columns.name_in(row)).filter(|name| !name.is_empty());
        let name = name.or_else(|| row.iter().find(|text| !text.is_empty())).unwrap_or_default();
        // A spreadsheet adds a word to the name of the rows that it sums up.
        let extends_name = name.len() > self.last_name.len()
            && (name.starts_with(&format!("{} ", self.last_name))
                || name.ends_with(&format!(" {}", self.last_name)));
        let may_be_label = !is_providers_charge(row, columns) && (extends_name || !is_like_model(name));
        let is_sum = |sum: &i128| self.rows > 0 && amount != 0 && self.equals(amount, *sum);
        let role = match () {
            () if !may_be_label => Role::Charge,
            () if [self.section, self.charges, self.gross()].iter().any(is_sum) => Role::Total,
            () if self.is_tax(name, amount) => Role::Tax,
            () => Role::Charge,
        };
        match role {
            Role::Total => {
                self.repeated = self.repeated.saturating_add(amount);
                return role;
            }
            Role::Tax => self.taxes = self.taxes.saturating_add(amount),
            Role::Charge => {
                (self.charges, self.section) =
                    (self.charges.saturating_add(amount), self.section.saturating_add(amount));
                self.additions = self.additions.filter(|_| may_be_label).map(|rows| rows + 1);
                name.clone_into(&mut self.last_name);
            }
        }
        self.rows += 1;
        role
    }

    /// Ends a section at a total. Returns how many of the last charges lie between a net and this gross total.
    pub(crate) fn close(&mut self, total: i128) -> usize {
        let is_of_all = self.equals(total, self.gross()) || self.equals(total, self.charges);
        let additions = self.additions.filter(|_| is_of_all).unwrap_or(0);
        (self.section, self.last_total, self.additions) = (0, total, is_of_all.then_some(0));
        additions
    }

    fn gross(&self) -> i128 {
        self.charges.saturating_add(self.taxes)
    }

    /// Each row may be rounded to a cent.
    fn equals(&self, one: i128, other: i128) -> bool {
        one.abs_diff(other) <= HALF_CENT * u128::from(self.rows)
    }

    fn is_tax(&self, name: &str, amount: i128) -> bool {
        let is_share = |percent: i128| {
            let share = |base: i128| (base / 100_000_000).saturating_mul(percent / 1_000_000);
            [self.section, self.last_total, self.charges]
                .into_iter()
                .any(|base| self.equals(amount, share(base)))
        };
        let is_named = words(name).iter().any(|word| TAXES.split(' ').any(|tax| tax == word));
        is_named || (amount > 0 && percentage_in(name).is_some_and(is_share))
    }
}

/// Models have ids in lower case, or version numbers. A label has at most a percentage or a date.
fn is_like_model(name: &str) -> bool {
    let is_version = |word: &str| match word.chars().filter(char::is_ascii_digit).count() {
        0 => false,
        1..4 => true,
        _ => word.contains(|c: char| c.is_ascii_alphabetic()),
    };
    let is_id = name.starts_with(|c: char| c.is_ascii_lowercase()) && !name.contains(' ');
    !name.contains(['%', '％']) && (is_id || name.split(' ').any(is_version))
}

/// Units: 10^-12 percent.
fn percentage_in(name: &str) -> Option<i128> {
    let (before, after) = name.split_once(['%', '％'])?;
    let is_other = |c: char| !c.is_ascii_digit() && !".,".contains(c);
    // Turkish puts the sign first.
    let numbers = [before.trim_end().rsplit(is_other).next()?, after.split(is_other).next()?];
    numbers.into_iter().find_map(|text| amount::parse(&text.trim_matches(['.', ',']).replace(',', "."), '.'))
}

/// Checks that no row is missing: if the bill has a total, one of its totals, or all together, must be the sum of its
/// rows, with or without taxes.
pub(crate) fn check_totals(columns: &Columns<'_>, decimals: &[char], sums: &Sums) -> Result<(), BillError> {
    let totals: Vec<StringRecord> = columns.body().filter(|row| is_total(row, columns)).collect();
    let Some(last) = totals.iter().rfind(|row| has_label(row, columns, &TOTALS)) else { return Ok(()) };
    let mut stated = Vec::new();
    for decimal in decimals {
        let amounts = totals.iter().filter_map(|row| amount::parse(cell(row, columns.cost), *decimal));
        stated.extend(amounts.clone().chain(amounts.reduce(i128::saturating_add)));
    }
    let sum = sums.gross();
    let possible = [sum, sums.charges, sum.saturating_add(sums.repeated)];
    if stated.is_empty() || stated.iter().any(|total| possible.iter().any(|sum| sums.equals(*total, *sum))) {
        return Ok(());
    }
    let problem =
        format!("the rows add up to {}, not to this total: add the missing rows, or remove it", PicoUsd(sum));
    Err(BillError::at(last, problem))
}
