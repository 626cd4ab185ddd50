//! How the items of a bill find their models, and when they match.

use only1mcp_bills::{Bill, Comparison, Recorded, compare};
use only1mcp_domain::money::{Exact, PicoUsd};

use crate::read::november;

pub fn recorded(model: &str, cost: Option<&str>) -> Recorded {
    let cost = cost.map(|text| PicoUsd::parse(text).unwrap());
    Recorded {
        model: model.to_owned(),
        calls: 1,
        unpriced_calls: cost.is_none().into(),
        cost,
        ..Recorded::default()
    }
}

fn compared(rows: &str, recorded: &[Recorded]) -> Comparison {
    let bill = Bill::read(format!("model;cost_usd\n{rows}").as_bytes(), &november()).unwrap();
    compare(&bill, recorded, "maker", &[("Premium plan".to_owned(), "BIG-4.1".to_owned())], Exact::ONE)
        .unwrap()
}

#[test]
fn names_on_a_bill_find_their_model() {
    let big = Recorded { answered_models: vec!["big-latest".to_owned()], ..recorded("big-4.1", Some("4")) };
    let rows = "Big 4.1;1\nmaker/big-4.1;1\nbig-4.1-2026-08-06, input;1\nbig-latest (batch);1\npremium plan;1\nbig-4.1-mini;7";
    let comparison =
        compared(rows, &[big, recorded("big-4.1", Some("1")), recorded("big-4.1-mini-20260101", Some("7"))]);
    let rows: Vec<_> =
        comparison.rows.iter().map(|row| (&*row.model, row.billed_as.len(), row.status.name())).collect();
    assert_eq!(rows, [("big-4.1", 5, "matches"), ("big-4.1-mini-20260101", 1, "matches")]);
}

#[test]
fn similar_names_do_not_mix_up_models() {
    let records =
        ["big-4.1", "big-4o-2026-05-13", "big-4o-2026-11-20"].map(|model| recorded(model, Some("1")));
    for (name, expected) in [
        ("big 4.1 cached Inp glbl Tokens", Some("big-4.1")),
        ("big 4o 1120 Outp DZone 1M Tokens", Some("big-4o-2026-11-20")),
        ("big 4o 0806 Outp Tokens", None),
        ("big 4o Outp Tokens", None),
        ("big 4.1 mini Inp glbl Tokens", None),
        ("big 1.4 Inp", None),
        ("ft-big-4.1, input", None),
        ("Input tokens", None),
    ] {
        let rows = compared(&format!("{name};1"), &records).rows;
        assert_eq!(rows.iter().find(|row| row.billed.is_some()).unwrap().model, expected.unwrap_or(name));
    }
}

#[test]
fn aliases_of_one_billed_model_are_added_up() {
    let alias = |name| Recorded { answered_models: vec!["big-0806".to_owned()], ..recorded(name, Some("1")) };
    for records in [[alias("big"), alias("big-0806")], [alias("big"), alias("big-latest")]] {
        let rows = compared("big-0806;2", &records).rows;
        let rows: Vec<_> = rows.iter().map(|row| (row.calls, row.status.name())).collect();
        assert_eq!(rows, [(2, "matches")]);
    }
    // A bill that tells them apart is compared name by name.
    assert_eq!(compared("big;1\nbig-0806;1", &[alias("big"), alias("big-0806")]).rows.len(), 2);
}

#[test]
fn each_kind_of_difference_has_its_status() {
    let records = [
        recorded("a", Some("99")),
        recorded("b", Some("98.99")),
        recorded("c", None),
        recorded("e", Some("0.01")),
        recorded("f", Some("0.009")),
        recorded("g", None),
    ];
    let comparison = compared("a;100\nb;100\nc;5\nd;5", &records);
    let statuses: Vec<_> = comparison.rows.iter().map(|row| row.status.name()).collect();
    assert_eq!(
        statuses,
        ["matches", "differs", "unpriced", "not_recorded", "not_billed", "matches", "unpriced"]
    );
    assert_eq!((comparison.rows[2].recorded, comparison.rows[2].difference), (None, None));
    assert_eq!(comparison.difference.to_string(), "11.991");
}

#[test]
fn totals_and_taxes_are_found_in_any_language() {
    let records = [recorded("big", Some("70")), recorded("small", Some("30"))];
    for (rows, taxes) in [
        ("big;70\nsmall;30\nVAT 19%;19\nTotal;119", "19"),
        ("big;70\nsmall;30\nGesamtsumme;100", "0"),
        ("big;70\nsmall;30\nSumme;100\nzzgl. 19 % Steuer;19\nRechnungsbetrag;119", "19"),
        ("big;70\nsmall;30\nSous-total HT;100\nTaxe 5,5 %;5.5\nNet à payer 11/2026;105.5", "5.5"),
        ("big;70\nsmall;30\n小計;100\n消費税;10\n合計;110", "10"),
        ("big;70\nsmall;30\nKDV %20;20\nGenel Toplam;120", "20"),
        ("big;70\nsmall;30\nCGST 9%;9\nSGST 9%;9\nAmount payable (incl. 18% GST);118", "18"),
        ("big;30\nbig;40\nbig Ergebnis;70\nsmall;30\nsmall Ergebnis;30\nGesamtergebnis;100", "0"),
        ("big;70.004\nsmall;30.004\nИтого;100.01\nSales tax;8.25", "8.25"),
        ("big;70\nsmall;30\nSubtotal;100\nState levy;4\nCity levy;2\nTotal;106", "6"),
    ] {
        let found = compared(rows, &records);
        let statuses: Vec<_> = found.rows.iter().map(|row| (&*row.model, row.status.name())).collect();
        assert_eq!(statuses, [("big", "matches"), ("small", "matches")], "{rows}");
        let left_out = PicoUsd(found.left_out.values().map(|amount| amount.0).sum());
        assert_eq!(left_out.to_string(), taxes, "{rows}");
    }
}

#[test]
fn charge_that_equals_a_sum_or_a_share_still_counts() {
    let records = [recorded("big", Some("10")), recorded("large-model", Some("20"))];
    for (rows, billed) in [
        ("big;4\nbig;6\nother;10", "20"),
        ("big;4\nbig;6\nOther 3.5;10", "20"),
        ("big;10\nLarge Model;10\nTotal;20", "20"),
        ("big;10\nBatch at 50%;3", "13"),
        ("big;10\nNetto;10\nRabatt 10%;-1\nEndbetrag;9", "9"),
        ("big;10\nSubtotal;10\nSupport;3\nSubtotal;3\nTotal;13", "13"),
    ] {
        assert_eq!(compared(rows, &records).billed.to_string(), billed, "{rows}");
    }
}
