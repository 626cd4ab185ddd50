//! What each kind of widget shows. `DASHBOARD_SAMPLES=DIR` writes the samples to a directory, for viewing in a browser.

use only1mcp_dashboards::{money_text, parameters};

use crate::samples::{result, typical, unusual, view, widget};

fn text_of(kind: &str, columns: &str, rows: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let text = view(vec![widget("w", kind, result(columns, rows))]).text();
    let lines = text.lines().skip(4).map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    lines.collect::<Vec<_>>().join("\n")
}

#[test]
fn page_is_self_contained() {
    for (name, view) in [("typical", typical()), ("unusual", unusual())] {
        let page = view.page();
        for forbidden in
            ["<script", " style=", "href=", "src=", "url(", "@import", "NaN", "inf\"", "http:", "https:"]
        {
            assert!(!page.contains(forbidden), "{name} has {forbidden}");
        }
        assert_eq!(page.matches("<section").count(), view.widgets.len());
        if let Some(directory) = std::env::var_os("DASHBOARD_SAMPLES").map(std::path::PathBuf::from) {
            std::fs::write(directory.join(format!("{name}.html")), page).unwrap();
            std::fs::write(directory.join(format!("{name}.txt")), view.text()).unwrap();
        }
    }
}

#[test]
fn both_outputs_show_the_same_values() {
    let (page, text) = (typical().page(), typical().text());
    for value in [
        "Total spend MTD",
        "$15,343.78",
        "53.5%",
        "(none)",
        "2026-11-19",
        "$1,395.50",
        "12,450,210",
        "52,010",
    ] {
        assert!(page.contains(value) && text.contains(value), "{value}\n{text}");
    }
    assert_eq!(typical().summary(), "Total spend MTD: $15,343.78\n");
}

#[test]
fn text_from_users_stays_text() {
    let hostile = "</title><img x='\"'>\u{1b}[2J";
    let (columns, rows) = (format!("{hostile}:text,{hostile}:bigint"), [format!("{hostile}|1")]);
    let kinds = ["metric", "pie_chart", "line_chart", "bar_chart", "table"];
    let mut view = view(kinds.map(|kind| widget(hostile, kind, result(&columns, &rows))).into());
    view.widgets.push(widget("failed", "table", Err(hostile.into())));
    (view.title, view.params) = (hostile.into(), [(hostile.into(), hostile.into())].into());
    assert!(!view.page().contains("<img") && !view.page().contains("x='\""), "{}", view.page());
    assert!(!(view.text() + &view.summary()).contains('\u{1b}'));
}

#[test]
fn money_is_rounded_half_to_even_and_never_to_zero() {
    for (exact, shown) in [
        ("0", "$0.00"),
        ("1234567.125", "$1,234,567.12"),
        ("-999.995", "-$1,000.00"),
        ("0.5", "$0.50"),
        ("0.03145", "$0.0314"),
        ("0.000000000001", "<$0.000001"),
        ("9007199254740993.01", "$9,007,199,254,740,993.01"),
    ] {
        assert_eq!(money_text(exact), shown);
    }
    let table = text_of("table", "cost:numeric,cost_share:double,n:bigint", ["10|0.5|1000", "0.001|1e-1|~"]);
    assert_eq!(table, "COST COST SHARE N\n$10.00 0.5 1,000\n<$0.01 0.1 –");
}

#[test]
fn result_that_does_not_fit_its_widget_says_why() {
    assert_eq!(text_of("metric", "spend:numeric", ["~"]), "No data");
    assert!(
        text_of("metric", "spend:numeric", ["1", "2"]).contains("needs one row, but the query returns 2")
    );
    assert!(text_of("line_chart", "a:text,b:text", ["x|y"]).contains("at least one column of numbers"));
    let rows = |count| (0..count).map(|row| format!("{row}|1"));
    assert!(text_of("line_chart", "a:text,b:bigint", rows(2_000)).contains("highest 1"));
    assert!(text_of("pie_chart", "a:text,b:bigint", rows(2_001)).contains("2001 rows, too many"));
    for (kind, shown) in [("table", 200), ("bar_chart", 25)] {
        assert!(!text_of(kind, "a:text,b:bigint", rows(shown)).contains("not shown"));
        assert!(text_of(kind, "a:text,b:bigint", rows(shown + 1)).ends_with("1 more row is not shown."));
    }
    assert!(text_of("table", "a:text,b:bigint", rows(2_500)).ends_with("2300 more rows are not shown."));
}

#[test]
fn pie_keeps_its_total_and_becomes_bars_for_negative_values() {
    let pie = text_of("pie_chart", "a:text,b:bigint", (1..=10).map(|value| format!("v{value}|{value}")));
    assert!(
        pie.starts_with("v10 10 18.2%") && pie.contains("3 others 6 10.9%") && pie.ends_with("Total 55"),
        "{pie}"
    );
    let refund = text_of("pie_chart", "a:text,b:bigint", ["call|20", "refund|-1"]);
    assert_eq!(refund, format!("A B\ncall 20 {}\nrefund -1 ░", "█".repeat(20)));
}

#[test]
fn line_is_ordered_and_spaced_by_time() {
    let rows = ["2026-11-05T00:00:00Z|4", "2026-11-01T00:00:00Z|0", "2026-11-02T00:00:00Z|2"];
    let page = view(vec![widget("w", "line_chart", result("day:timestamp,calls:bigint", rows))]).page();
    assert!(page.contains(r#"d="M0.0 180.0L250.0 90.0L1000.0 0.0""#), "{page}");
}

#[test]
fn extreme_numbers_are_rendered() {
    let (huge, beyond) = ("79228162514264337593543950335", "9".repeat(38));
    let rows = [
        format!("a|{huge}"),
        format!("b|-{huge}"),
        format!("c|{beyond}"),
        "d|NaN".to_owned(),
        format!("e|{huge}"),
    ];
    for kind in ["pie_chart", "line_chart", "bar_chart", "table"] {
        let view = view(vec![widget("w", kind, result("a:text,b:numeric", &rows))]);
        assert!(view.page().contains("79,228,") && view.text().contains("79,228,"), "{kind}");
    }
    assert!(text_of("table", "a:text,b:numeric", &rows).contains(&beyond));
}

#[test]
fn query_gets_only_the_parameters_that_it_mentions() {
    let all = [("project", "1"), ("project_id", "2")]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into();
    assert_eq!(
        parameters("WHERE a = $project_id) OR b = $other", &all).into_keys().collect::<Vec<_>>(),
        ["project_id"]
    );
}

#[test]
fn table_that_needs_scrolling_shows_its_number_of_rows() {
    let page = |count: u32| {
        let rows = (0..count).map(|row| format!("{row}|1"));
        view(vec![widget("w", "table", result("a:text,b:bigint", rows))]).page()
    };
    assert!(!page(12).contains(" rows</p>"));
    assert!(page(13).contains(">13 rows</p>"));
}
