//! Builds the pointers of findings. Callers and upstreams choose member names, which can be data themselves, such as a
//! mail address or a token. So a pointer has only names that look like those of fields.

use std::collections::BTreeSet;

use only1mcp_domain::limits;

/// Stands for a list index, or for a name that is left out.
pub(crate) const ANY: &str = "/*";

const NAME_BYTES_MAX: usize = 40;
const UPPER_CASE_NAME_BYTES_MAX: usize = 16;
const CAPITALS_MAX: usize = 4;
const DIGITS_MAX: usize = 2;

/// Appends the step to the member `name`.
pub(crate) fn push_member(pointer: &mut String, name: &str) {
    if is_field_name(name) {
        pointer.push('/');
        pointer.push_str(name);
    } else {
        pointer.push_str(ANY);
    }
}

fn is_field_name(name: &str) -> bool {
    if !(1..=NAME_BYTES_MAX).contains(&name.len()) {
        return false;
    }
    let (mut lower, mut capitals, mut digits) = (0usize, 0usize, 0usize);
    for byte in name.bytes() {
        match byte {
            b'a'..=b'z' => lower += 1,
            b'A'..=b'Z' => capitals += 1,
            b'0'..=b'9' => digits += 1,
            b'_' | b'-' | b'$' => {}
            _ => return false,
        }
    }
    let is_upper_case = lower == 0 && digits == 0 && name.len() <= UPPER_CASE_NAME_BYTES_MAX;
    is_upper_case || (capitals <= CAPITALS_MAX && digits <= DIGITS_MAX)
}

/// Returns `pointer` with `*` in place of these member names.
pub(crate) fn without_names(pointer: &str, names: &BTreeSet<String>) -> String {
    pointer.split('/').map(|step| if names.contains(step) { "*" } else { step }).collect::<Vec<_>>().join("/")
}

/// Returns the longest ancestor of `pointer` that fits into a finding.
pub(crate) fn bounded(mut pointer: &str) -> &str {
    while pointer.len() > limits::FINDING_POINTER_BYTES_MAX {
        pointer = pointer.rsplit_once('/').map_or("", |(parent, _)| parent);
    }
    pointer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_of_fields_are_kept() {
        for name in ["query", "structuredContent", "card_number", "CARD_NUMBER", "address2", "$ref"] {
            assert!(is_field_name(name), "{name}");
        }
        let long = "a".repeat(NAME_BYTES_MAX + 1);
        for name in ["", "ann@example.com", "Ann Lee", "884512", "aBcDeFgHiJkL", "a/b", &long] {
            assert!(!is_field_name(name), "{name}");
        }
    }

    #[test]
    fn finding_pointer_bytes_max_is_met_on_both_sides() {
        let longest = "/abc".repeat(limits::FINDING_POINTER_BYTES_MAX / 4);
        assert_eq!(bounded(&longest), longest);
        assert_eq!(bounded(&format!("{longest}/d")), longest);
    }
}
