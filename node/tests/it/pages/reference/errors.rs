//! `errors.md`: the codes come from the source. Their causes and remedies are kept on the page.

use std::collections::BTreeSet;

use only1mcp_domain::decide::Reason;

use super::{check_or_write, table};
use crate::pages::codes::{error_codes, json_rpc_numbers};

#[test]
fn error_reference_is_current() {
    let reasons: BTreeSet<_> = Reason::ALL.iter().map(|reason| reason.code().to_owned()).collect();
    let tables = [("reason", reasons), ("number", json_rpc_numbers()), ("code", error_codes())];
    check_or_write("deploy/manual/reference/errors.md", |page| {
        tables
            .iter()
            .fold(page.to_owned(), |page, (head, names)| table::update(&page, head, names, |_, _| ()))
    });
}
