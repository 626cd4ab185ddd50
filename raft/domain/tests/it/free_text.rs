//! What is recorded of queries, and the bounds of erasable text.

use only1mcp_domain::erasable::{self, Erasable};
use only1mcp_domain::free_text::sql_shape;
use only1mcp_domain::limits::*;

use crate::purge::{hold, world};

#[test]
fn query_is_recorded_without_values() {
    for (query, expected) in [
        ("SELECT 1\n  FROM t WHERE a = $who LIMIT 1000", "SELECT 1 FROM t WHERE a = $who LIMIT 1000"),
        ("a = 'O''Hara' OR b = \"Ann's\" OR c = 'Ann'", "a = '…''…' OR b = \"…\" OR c = '…'"),
        ("a -- Ann's\n b /* Ann's */ c", "a b c"),
        ("a /* /* */ Ann */", "a …"),
        ("a = E'\\' Ann'", "a = E…"),
        ("a = $x$Ann$x$", "a = …"),
        ("a = 'Ann", "a = …"),
        ("a IN (12345, 192.0.2.1, ann@example.com", "a IN (…, …, …"),
    ] {
        assert_eq!(sql_shape(query), expected);
    }
}

fn encrypted(plain_bytes: usize) -> String {
    Erasable { plain_bytes, data: &"A".repeat(plain_bytes * 4 / 3 + 300) }.to_string()
}

#[test]
fn erasable_text_has_the_bound_of_its_plaintext_and_stays_whole() {
    let longest = encrypted(LABEL_BYTES_MAX);
    world(release_35::AUTHORITY - 1).refused(hold(&longest));
    let mut world = world(release_35::AUTHORITY);
    world.refused(hold(&encrypted(LABEL_BYTES_MAX + 1)));
    world.must(hold(&longest));
    assert_eq!(world.last_event().detail("hold"), Some(longest.as_str()));

    let one = encrypted(APPROVAL_REASON_BYTES_MAX);
    let cut = |text: &str| erasable::cut(release_35::AUTHORITY, text, 3).to_owned();
    assert_eq!(cut(&format!("a{one}b{one}é")), format!("a{one}b{one}"));
    assert_eq!(cut(&one.repeat(3)), one.repeat(2));
    assert_eq!(cut(&format!("abcd{one}")), "abc");
}

#[test]
fn decrypted_text_is_not_searched_again_and_is_escaped_in_json() {
    let one = encrypted(1);
    assert_eq!(
        erasable::replace(&format!("[encrypted:{one}"), |_| encrypted(2)),
        format!("[encrypted:{}", encrypted(2))
    );
    let mut event = world(release_35::AUTHORITY).last_event().clone();
    event.after_state = Some(format!("\"{one}\""));
    assert_eq!(event.replace_erasable(|_| r#"a"\"#.to_owned()).after_state.as_deref(), Some(r#""a\"\\""#));
}
