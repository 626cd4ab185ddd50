//! Keeps the manual's reference of checks and controls equal to their definitions. `UPDATE_GOLDEN=1` rewrites it.

use crate::{Check, Exception, STANDARDS};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../deploy/manual/reference/checks.md");
const INTRODUCTION: &str = "# Checks and controls

This page is generated from the definitions that [`ctl compliance status`](../compliance/README.md#see-which-controls-are-met) runs. A check is `met` if
none of its exceptions applies. Otherwise it has their worst status: `not_met`, then `unknown`, then `outside`.

## Checks
";
const CONTROLS: &str = "
## Controls

A control is `met` if all its deciding checks are, no supporting check is `not_met` or `unknown`, and no attached evidence has
expired. One without a deciding check is never `met`.
";

fn page() -> String {
    let mut page = INTRODUCTION.to_owned();
    for check in Check::ALL.map(Check::definition) {
        page += &format!("\n### `{}`\n\n{}\n\n", check.name, check.claim);
        page += "| exception | status | remedy |\n|---|---|---|\n";
        for Exception { finding, status, remedy, .. } in check.exceptions {
            let row = format!("| {finding} | `{}` | {remedy} |\n", status.name());
            page += &row.replace("{}.", "…").replace("{}", "…");
        }
        page += &format!("\nNot covered: {}\n", check.not_covered);
    }
    page += CONTROLS;
    let list = |checks: &[Check]| {
        Vec::from_iter(checks.iter().map(|check| format!("`{}`", check.name()))).join(", ")
    };
    for standard in STANDARDS {
        page += &format!("\n### {}\n\n", standard.name);
        page += "| control | deciding checks | supporting checks |\n|---|---|---|\n";
        for control in standard.controls {
            let (deciding, supporting) = (list(control.deciding), list(control.supporting));
            page += &format!("| {} {} | {deciding} | {supporting} |\n", control.id, control.title);
        }
    }
    page
}

#[test]
fn manual_lists_every_exception_and_control() {
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(PAGE, page()).unwrap();
    }
    assert!(std::fs::read_to_string(PAGE).unwrap() == page(), "{PAGE} is outdated: set UPDATE_GOLDEN=1");
}
