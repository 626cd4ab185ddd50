//! Every bound in `limits.rs` is measured, or is listed in `exempt.txt` with the reason why it needs no warning.

use std::collections::BTreeSet;
use std::path::Path;

/// Returns the source of a file, or of all files in a directory, without comments and tests.
fn source(path: &Path) -> String {
    if path.is_dir() {
        return std::fs::read_dir(path).unwrap().map(|entry| source(&entry.unwrap().path())).collect();
    }
    let text = std::fs::read_to_string(path).unwrap();
    let code = text.split("#[cfg(test)]").next().unwrap().lines();
    code.filter(|line| !line.trim_start().starts_with("//")).flat_map(|line| [line, "\n"]).collect()
}

/// Returns the names of maxima in upper case, so that a constant and its function by feature level are one.
fn maxima(source: &str) -> BTreeSet<String> {
    let words = source.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').map(str::to_uppercase);
    words.filter(|word| word.ends_with("_MAX") && !word.starts_with("EARLIER_")).collect()
}

/// Durations and the size of a single value do not fill up.
fn can_fill(name: &str) -> bool {
    !name.ends_with("_MS_MAX") && !name.ends_with("_BYTES_MAX")
}

#[test]
fn every_bound_is_measured_or_exempt() {
    let own = Path::new(env!("CARGO_MANIFEST_DIR"));
    let domain = own.join("../domain/src");
    let bounds = maxima(&(source(&domain.join("limits.rs")) + &source(&domain.join("limits"))));
    assert!(bounds.contains("NODES_MAX") && bounds.contains("UPSTREAMS_PER_TENANT_MAX"));

    // `State::record_usage` reports the bound of every record kind.
    let kinds = source(&domain.join("model")) + &source(&domain.join("price"));
    let of_kinds =
        kinds.split("const BOUND").skip(1).flat_map(|rest| maxima(rest.split(';').next().unwrap()));
    let measured: BTreeSet<String> = of_kinds.chain(maxima(&source(&own.join("src")))).collect();

    let mut exempt = BTreeSet::new();
    for group in include_str!("exempt.txt").split("\n\n") {
        let (reason, names) = group.split_once('\n').unwrap();
        assert!(reason.starts_with("# ") && reason.len() > 20, "a group without a reason: {group}");
        exempt.extend(maxima(names));
    }
    let is_forgotten =
        |name: &&String| can_fill(name) && !measured.contains(*name) && !exempt.contains(*name);
    let forgotten: Vec<_> = bounds.iter().filter(is_forgotten).collect();
    assert!(
        forgotten.is_empty(),
        "measure these in raft/capacity/src, or list them in exempt.txt: {forgotten:?}"
    );
    let outdated: Vec<_> = exempt.difference(&bounds).collect();
    assert!(outdated.is_empty(), "exempt.txt lists bounds that do not exist: {outdated:?}");
}
