//! Generates the pages in `deploy/manual/reference` from the code.
//!
//! Each test renders one page and fails if the committed page differs. With `ONLY1MCP_WRITE_DOCS` set, as by
//! `cargo xtask docs`, it writes the page instead. A page is its own template: prose, the order of rows, and columns
//! that the code cannot supply are edited in place and survive regeneration.

mod commands;
mod configuration;
mod errors;
mod metrics;
mod structs;
mod table;

use super::page::root;

pub const METRICS: &str = "deploy/manual/reference/metrics.md";

/// Compares the page `name` with what `render` makes of it, or updates the page.
fn check_or_write(name: &str, render: impl FnOnce(&str) -> String) {
    let path = root().join(name);
    let committed = std::fs::read_to_string(&path).unwrap();
    let rendered = render(&committed);
    if rendered != committed {
        let difference = committed.lines().zip(rendered.lines()).find(|(old, new)| old != new);
        let (old, new) = difference.unwrap_or_default();
        let may_write = std::env::var_os("ONLY1MCP_WRITE_DOCS").is_some();
        assert!(may_write, "{name} is stale: run `cargo xtask docs`\npage: {old}\ncode: {new}");
        std::fs::write(&path, &rendered).unwrap();
    }
    let undescribed: Vec<_> = rendered.lines().filter(|line| line.contains(table::UNDESCRIBED)).collect();
    assert!(
        undescribed.is_empty(),
        "{name}: complete these rows, and check that each is in the right section:\n{}",
        undescribed.join("\n")
    );
}
