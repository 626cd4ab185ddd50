//! Random amounts in random notations, and damaged files.

use only1mcp_bills::Bill;
use only1mcp_test_support::fuzz::fuzz;

use crate::read::november;

const DATES: &[&str] =
    &["2026-11-20", "20.11.2026", "11/20/26", "20 Nov 2026", "20261120", "46346", "1793577600"];
const WORDS: &[&str] = &[
    ";",
    ",",
    ".",
    "\"",
    "\n",
    "\r",
    "-",
    "(",
    "9",
    "E20",
    "E-99",
    "€",
    "İ",
    "Total",
    "99999999999999999999",
];

#[test]
fn fuzz_parser_bills_keep_their_amounts_in_every_notation() {
    fuzz(20, |rng| {
        let (mut plain, mut styled) = ("model,cost_usd\n".to_owned(), "Date;Model;Cost (USD)\r\n".to_owned());
        let (group, decimal) = rng.pick(&[(",", "."), (".", ","), ("'", "."), ("\u{a0}", ","), ("", ".")]);
        for _ in 0..=rng.below(4) {
            let (thousands, ones, cents) = (1 + rng.below(999), rng.below(1_000), rng.below(100));
            let (sign, before, after) =
                rng.pick(&[("", "$", ""), ("", "", " USD"), ("-", "(", ")"), ("-", "", "-")]);
            let (model, date) = (rng.pick(&["big", "small"]), rng.pick(DATES));
            plain += &format!("{model},{sign}{thousands}{ones:03}.{cents:02}\n");
            styled +=
                &format!("{date};{model};{before}{thousands}{group}{ones:03}{decimal}{cents:02}{after}\r\n");
        }
        let items = |file: &[u8]| {
            Bill::read(file, &november()).map(|bill| bill.items).map_err(|error| error.to_string())
        };
        assert_eq!(items(styled.as_bytes()), Ok(items(plain.as_bytes()).unwrap()), "{styled}");
        let varied = rng.varied(&styled, WORDS);
        // It may be read or refused, but must not panic.
        let _ = items(&rng.corrupted(varied.as_bytes()));
    });
}
