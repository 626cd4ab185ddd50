//! Random queries for the two tokenizers that run without the SQL engine: this crate's, and that of audit events.

use only1mcp_dashboards::{parameter_names, table_names};
use only1mcp_domain::free_text::sql_shape;
use only1mcp_test_support::fuzz::{Rng, fuzz};

const WORDS: &[&str] =
    &["'", "\"", "`", "\\", "--", "/*", "*/", "\n", "$", "$$", "$x", " from x ", "é", "😀", "1"];

/// Returns a string, an identifier or a comment that holds a name among random words.
fn enclosed(rng: &mut Rng) -> String {
    let text = format!("{} Zelda {} ", rng.some(WORDS, 3).concat(), rng.some(WORDS, 3).concat());
    match rng.below(5) {
        0 => format!("'{}'", text.replace('\'', "''")),
        1 => format!("\"{}\"", text.replace('"', "\"\"")),
        2 => format!("$${}$$", text.replace('$', " $")),
        3 => format!("/*{}*/", text.replace('*', " * ")),
        _ => format!("--{}\n", text.replace('\n', " ")),
    }
}

#[test]
fn fuzz_parser_sql_strings_and_comments_are_neither_read_nor_recorded() {
    fuzz(300, |rng| {
        let [first, second, third] = [(); 3].map(|()| enclosed(rng));
        let query = format!("SELECT {first} FROM calls {second} WHERE a = $who {third}");
        assert!(parameter_names(&query).iter().eq(["who"]), "{query}");
        assert!(table_names(&query).iter().eq(["calls"]), "{query}");
        assert!(!sql_shape(&query).contains("Zelda"), "{query}");
        let varied = rng.varied(&query, WORDS);
        assert!(parameter_names(&varied).iter().all(|name| varied.contains(name)));
        assert!(!sql_shape(&varied).contains('\n'));
    });
}
