//! Random names in distinguished names and in filters.

use only1mcp_test_support::fuzz::{Rng, fuzz};

use crate::dn::{Dn, common_name};
use crate::filter::filled;

const WORDS: &[&str] =
    &[",", "+", "=", "\\", "\"", " ", "2c", "é", "İ", "\0", "*", ")(", "{dn}", "{username}", ",ou=admins"];

/// Escapes each character in one of the ways that RFC 4514 allows.
fn escaped(rng: &mut Rng, value: &str) -> String {
    let spell = |c: char| match c {
        _ if c == '\0' || rng.percent(30) => {
            c.to_string().bytes().map(|byte| format!("\\{byte:02x}")).collect()
        }
        ',' | '+' | '=' | '\\' | '"' | ' ' => format!("\\{c}"),
        _ => c.to_string(),
    };
    value.chars().map(spell).collect()
}

#[test]
fn fuzz_parser_ldap_names_never_change_the_structure_around_them() {
    let [base, admins] = ["dc=acme", "ou=admins,dc=acme"].map(Dn::normalized);
    fuzz(100, |rng| {
        let name = rng.varied("Ann", WORDS);
        let text = format!("cn={}+uid=7,dc=acme", escaped(rng, &name));
        let dn = Dn::normalized(&text);
        assert_eq!(common_name(&text).as_ref(), Some(&name));
        assert_eq!(dn, Dn::normalized(&format!("UID=7 + CN = {} , DC=Acme", escaped(rng, &name))));
        assert!(dn.is_within(&base) && !dn.is_within(&admins), "{text}");
        // A malformed name must not panic.
        let malformed = rng.mutated(&text, WORDS);
        let _ = (Dn::normalized(&malformed), common_name(&malformed));
        let filter = filled("(&(uid={username})(member={dn}))", &name, &malformed);
        assert_eq!(filter.matches(['(', ')', '*', '\0']).collect::<String>(), "(()())");
    });
}
