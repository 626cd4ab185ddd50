//! Discounts that AWS states in columns of a usage row. Source: AWS Data Exports, "Discount columns".

use csv::StringRecord;

use crate::columns::{Columns, first};
use crate::table::cell;

/// The columns of a bill that has any such discount.
pub(crate) struct Discounts {
    net: Option<usize>,
    discount: Option<usize>,
    charge_type: Option<usize>,
}

impl Discounts {
    pub(crate) fn find(columns: &Columns<'_>) -> Option<Self> {
        let find = |known: &[&str]| first(&columns.header, known).first().copied();
        let is_zero = |text: &str| text.chars().all(|c| !c.is_ascii_digit() || c == '0');
        let net = find(&["lineitemnetunblendedcost"])
            .filter(|net| columns.body().any(|row| !cell(&row, *net).is_empty()));
        let discount = find(&["discounttotaldiscount", "discount"])
            .filter(|column| columns.body().any(|row| !is_zero(cell(&row, *column))));
        let is_unblended = find(&["lineitemunblendedcost"]) == Some(columns.cost);
        (is_unblended && net.or(discount).is_some()).then_some(Self {
            net,
            discount,
            charge_type: columns.charge_type,
        })
    }

    /// Returns the amounts that add up to what the row costs, given the column of its cost before discounts.
    pub(crate) fn amounts(&self, row: &StringRecord, cost: usize) -> Vec<String> {
        let text =
            |column: Option<usize>| column.map(|column| cell(row, column)).filter(|text| !text.is_empty());
        if let Some(net) = text(self.net) {
            return vec![net.to_owned()];
        }
        // The legacy report repeats the columns' discounts as rows.
        if text(self.charge_type).is_some_and(|kind| kind.ends_with("Discount")) {
            return Vec::new();
        }
        let discounts = text(self.discount).map(|text| match serde_json::from_str(text) {
            Ok(serde_json::Value::Object(by_name)) => {
                by_name.values().map(|one| one.to_string().replace('"', "")).collect()
            }
            _ => vec![text.to_owned()],
        });
        discounts.into_iter().flatten().chain([cell(row, cost).to_owned()]).collect()
    }

    pub(crate) fn column(&self) -> Option<usize> {
        self.net.or(self.discount)
    }
}
