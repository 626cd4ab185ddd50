//! Compares the documentation (`README.md`, `deploy/manual`, `raft`) with the program: links, commands, configurations,
//! and the tables that list every code, reason, permission, metric and configuration field.
//!
//! A table is recognised by its first header cell (`code`, `reason`, `metric`, …). Its entries are the texts in code
//! font in its first column.

mod codes;
mod commands;
mod configuration;
mod fields;
mod links;
mod literals;
mod page;

use std::collections::BTreeSet;

use page::Page;

/// Asserts that the tables with this header cell list exactly what the program has.
fn assert_documented(page: &Page, head: &str, in_program: &BTreeSet<String>) {
    let on_page = page.entries(head);
    let missing: Vec<_> = in_program.difference(&on_page).collect();
    let unknown: Vec<_> = on_page.difference(in_program).collect();
    assert!(missing.is_empty(), "{}: no row of a table of `{head}` for {missing:?}", page.name);
    assert!(unknown.is_empty(), "{}: the program has no {head} {unknown:?}: take it out", page.name);
}

/// Asserts that every metric in `exposition`, an answer of `/metrics`, has a row on its page.
pub fn assert_metrics_documented(exposition: &str) {
    let described = exposition.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    assert_documented(
        &Page::read("deploy/manual/operations/monitoring.md"),
        "metric",
        &described.map(str::to_owned).collect(),
    );
}
