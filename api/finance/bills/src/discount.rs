//! Discounts that AWS states in columns of a usage row. Source: AWS Data Exports, "Discount columns".

use csv::StringRecord;

use crate::columns::{Columns, first};
use crate::table::{cell, key};

/// The columns of a bill that has any such discount.
pub(crate) struct Discounts {
    net: Option<usize>,
    /// The total, or else one column for each kind.
    discounts: Vec<usize>,
    charge_type: Option<usize>,
}

impl Discounts {
    pub(crate) fn find(columns: &Columns<'_>) -> Option<Self> {
        let find = |known: &[&str]| first(&columns.header, known).first().copied();
        let is_zero = |text: &str| text.chars().all(|c| !c.is_ascii_digit() || c == '0');
        let net = find(&["lineitemnetunblendedcost"])
            .filter(|net| columns.body().any(|row| !cell(&row, *net).is_empty()));
        let is_discount = |column: &usize| key(cell(&columns.header, *column)).starts_with("discount");
        let each_kind = || (0..columns.header.len()).filter(is_discount).collect();
        let mut discounts: Vec<usize> =
            find(&["discounttotaldiscount", "discount"]).map_or_else(each_kind, |total| vec![total]);
        discounts.retain(|column| columns.body().any(|row| !is_zero(cell(&row, *column))));
        let is_unblended = find(&["lineitemunblendedcost"]) == Some(columns.cost);
        (is_unblended && (net.is_some() || !discounts.is_empty())).then_some(Self {
            net,
            discounts,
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
        let texts = self.discounts.iter().filter_map(|column| text(Some(*column)));
        let discounts = texts.flat_map(|text| match serde_json::from_str(text) {
            Ok(serde_json::Value::Object(by_name)) => {
                by_name.values().map(|one| one.to_string().replace('"', "")).collect()
            }
            _ => vec![text.to_owned()],
        });
        discounts.chain([cell(row, cost).to_owned()]).collect()
    }

    pub(crate) fn column(&self) -> Option<usize> {
        self.net.or(self.discounts.first().copied())
    }
}
