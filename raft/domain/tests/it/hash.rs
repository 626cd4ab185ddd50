//! The shared SHA3-256.

use only1mcp_domain::hash::Sha3;

/// Source: FIPS 202, the example for the message `abc`.
const ABC: &str = "3a985da74fe225b2045c172d6bd390bd855f086e3e9d525b46bfe24511431532";

#[test]
fn hash_continues_from_a_saved_state() {
    assert_eq!(Sha3::digest("abc").to_string(), ABC);
    let mut first = Sha3::default();
    first.update("a");
    let mut second = Sha3::restore(&first.save()).unwrap();
    second.update("bc");
    assert_eq!(second.finish().to_string(), ABC);
    assert!(Sha3::restore(&first.save()[1..]).is_none());
}
