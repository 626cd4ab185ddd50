//! Checks the documentation (`README.md`, the manual, the design and the crates' overviews) against the code: links,
//! example commands and configurations, and the generated reference pages.
//!
//! A table is recognized by its first header cell (`code`, `reason`, `metric`, …). Its entries are the texts in code
//! font in its first column.

mod codes;
pub mod commands;
mod configuration;
mod fields;
mod links;
mod literals;
pub mod page;
mod reference;
mod tutorial;
mod wording;

use std::collections::BTreeSet;

use page::Page;

/// Asserts that the tables with this header cell list exactly what the code has.
fn assert_documented(page: &Page, head: &str, in_code: &BTreeSet<String>) {
    let on_page = page.entries(head);
    let missing: Vec<_> = in_code.difference(&on_page).collect();
    let unknown: Vec<_> = on_page.difference(in_code).collect();
    assert!(missing.is_empty(), "{}: no row of a table of `{head}` for {missing:?}", page.name);
    assert!(unknown.is_empty(), "{}: the code has no {head} {unknown:?}: remove it", page.name);
}

/// Asserts that the reference lists exactly the metrics in `exposition`, a response of `/metrics`.
pub fn assert_metrics_documented(exposition: &str) {
    let exposed = exposition.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    let exposed: BTreeSet<_> = exposed.map(str::to_owned).collect();
    let listed = Page::read(reference::METRICS).entries("metric");
    assert_eq!(listed, exposed, "{} is stale: run `cargo xtask docs`", reference::METRICS);
}
