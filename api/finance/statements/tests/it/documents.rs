//! What the three formats show, and that their bytes stay.

use only1mcp_chargeback::StatementGroup;
use only1mcp_domain::hash::Sha3;
use only1mcp_statements::FORMATS;
use only1mcp_statements::StatementFormat::{Csv, Html, Pdf};
use only1mcp_test_support::golden::golden;

use crate::samples::{crowded, render, text, typical, unpriced, with_basis};

/// A document that was handed out is verified by rendering it again, in every later version. The documents stay in
/// `target/tmp`, to be looked at.
#[test]
fn documents_keep_their_bytes() {
    let mut digests = String::new();
    for (name, statement) in [("typical", typical()), ("crowded", crowded()), ("unpriced", unpriced())] {
        for format in FORMATS {
            let name = format!("{name}.{format:?}").to_lowercase();
            let bytes = render(&statement, Some(4_711), "", format);
            digests.push_str(&format!("{} {name}\n", Sha3::digest(&bytes)));
            std::fs::write(format!("{}/statement-{name}", env!("CARGO_TARGET_TMPDIR")), bytes).unwrap();
        }
    }
    golden("documents.v1.txt", digests.as_bytes());
}

#[test]
fn documents_with_shares_show_them_and_keep_their_bytes() {
    let statement = with_basis();
    assert!(text(&statement, "", Html).contains(
        "estimated 206 USD (41,200 calls); charged at the hold 26.5 USD (12 calls); unpriced (387 calls)"
    ));
    let csv = text(&statement, "", Csv);
    for end in [
        ",reported_usd,estimated_usd,hold_usd,unpriced_charged_usd",
        ",15396.5531,0,24,0",
        ",-125,0,0,0",
        "624.00,EUR,,,,",
    ] {
        assert!(csv.lines().any(|row| row.ends_with(end)), "{end} in {csv}");
    }
    let digests = FORMATS
        .map(|format| format!("{} {format:?}\n", Sha3::digest(render(&statement, Some(4_711), "", format))));
    golden("documents-with-basis.v1.txt", digests.concat().as_bytes());
}

#[test]
fn documents_with_groups_show_them_and_keep_their_bytes() {
    let groups = [("ml", "<ML>", "1200.5"), ("ops", "", "7"), ("?", "", "3"), ("", "", "1")];
    let mut statement = typical();
    for (id, name, cost_usd) in groups {
        statement.groups.push(StatementGroup { id: id.into(), name: name.into(), cost_usd: cost_usd.into() });
    }
    let expected = "&lt;ML&gt; 1,200.5 USD; ops 7 USD; groups not recorded 3 USD; no group 1 USD.";
    assert!(text(&statement, "", Html).contains(expected));
    let digests = FORMATS
        .map(|format| format!("{} {format:?}\n", Sha3::digest(render(&statement, Some(4_711), "", format))));
    golden("documents-with-groups.v1.txt", digests.concat().as_bytes());
}

#[test]
fn csv_amounts_add_up_to_the_total_and_unpriced_ones_are_empty() {
    let csv = text(&typical(), "", Csv);
    let rows: Vec<Vec<&str>> = csv.lines().map(|row| row.split(',').collect()).collect();
    let column = |name| {
        let position = rows[0].iter().position(|heading| *heading == name).unwrap();
        rows[1..].iter().map(move |row| row[position])
    };
    assert!(rows.iter().all(|row| row.len() == rows[0].len()));
    let cents = column("amount").filter_map(|amount| amount.replace('.', "").parse::<i64>().ok());
    assert_eq!(cents.sum::<i64>(), 1_310_400);
    assert!(
        column("pricing")
            .zip(column("amount"))
            .all(|(pricing, amount)| (pricing == "unpriced") == amount.is_empty())
    );
}

#[test]
fn billing_account_is_in_every_format() {
    let mut statement = typical();
    statement.terms.billing_account = "=BA<1>".into();
    assert!(text(&statement, "", Html).contains("=BA&lt;1&gt;"));
    let csv = text(&statement, "", Csv);
    assert!(csv.lines().next().unwrap().ends_with(",billing_account"));
    assert!(csv.lines().skip(1).all(|row| row.ends_with(",'=BA<1>")), "{csv}");
    assert_ne!(render(&statement, Some(1), "", Pdf), render(&typical(), Some(1), "", Pdf));
}

#[test]
fn unpriced_statement_shows_no_zero() {
    for format in [Html, Csv] {
        let document = text(&unpriced(), "", format);
        assert!(document.contains("unpriced") && !document.contains("0.00"), "{document}");
    }
    assert!(text(&typical(), "", Html).contains("Excludes unpriced usage"));
}

#[test]
fn names_stay_text() {
    let mut statement = typical();
    statement.cost_center = "=SUM(1,2)\"<b>{{total}}\u{202e}".to_owned();
    assert!(text(&statement, "", Csv).contains(",\"'=SUM(1,2)\"\"<b>"));
    let html = text(&statement, "", Html);
    assert!(html.contains("=SUM(1,2)&quot;&lt;b&gt;{{total}}[U+202E]") && !html.contains("<b>"));
}

#[test]
fn pdf_has_glyphs_or_code_points_and_as_many_pages_as_it_needs() {
    let pdf = |statement| String::from_utf8_lossy(&render(&statement, Some(1), "", Pdf)).into_owned();
    let (short, long) = (pdf(typical()), pdf(crowded()));
    assert!(short.contains("/Count 1\n") && long.contains("/Count 3\n"));
    // The fonts map their glyphs to Cyrillic, Hebrew and Arabic letters, and to the bracket of a code point.
    for code in ["> <041E>", "> <05DE>", "> <0642>", "> <005B>"] {
        assert!(long.contains(code) && !short.contains(code), "{code}");
    }
    assert!(!long.contains("> <7814>"));
}

#[test]
fn draft_has_no_number() {
    for format in [Html, Csv] {
        let draft = String::from_utf8(render(&typical(), None, "", format)).unwrap();
        assert!(draft.contains("draft") && !draft.contains("2026-11-0003"));
    }
}
