//! The shared SHA3-256, and that crates which are not optimized for speed use no other.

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

/// `ctl backup create` once took two seconds per megabyte, because it compiled SHA3 without optimization.
#[test]
fn crates_not_optimized_for_speed_do_not_compile_sha3() {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
    let workspace = std::fs::read_to_string(format!("{root}/Cargo.toml")).unwrap();
    let (_, release) = workspace.split_once("[profile.release.package]").unwrap();
    let slow = release.lines().filter(|line| line.starts_with("only1mcp-") && line.contains("opt-level"));
    let slow: Vec<&str> = slow.filter_map(|line| line.split(['.', ' ']).next()).collect();
    assert!(slow.contains(&"only1mcp-ctl"), "{slow:?}");
    for name in slow {
        let (_, rest) = workspace.split_once(&format!("\n{name} = {{ path = \"")).unwrap();
        let (path, _) = rest.split_once('"').unwrap();
        let manifest = std::fs::read_to_string(format!("{root}/{path}/Cargo.toml")).unwrap();
        let product = manifest.split("[dev-dependencies]").next().unwrap();
        assert!(!product.contains("\nsha3"), "{name} depends on sha3: use only1mcp_domain::hash::Sha3");
    }
}
