//! Environment variables as defaults of arguments. A blank variable counts as unset, because scripts and unit files
//! often leave one behind.

/// Returns `name` for an argument's `env`, or `None` if the variable is blank.
pub fn variable(name: &'static str) -> Option<&'static str> {
    is_unset_or_filled(std::env::var_os(name).as_deref()).then_some(name)
}

/// Returns the value of a variable without surrounding spaces, or `None` if it is blank.
pub fn value_of(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

/// Returns whether an argument may refer to the variable. An unset one may, so that the help names it.
fn is_unset_or_filled(value: Option<&std::ffi::OsStr>) -> bool {
    value.is_none_or(|value| value.to_str().is_none_or(|text| !text.trim().is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blank_variable_counts_as_unset() {
        for (value, expected) in [(None, true), (Some("x"), true), (Some(""), false), (Some(" \n"), false)] {
            assert_eq!(is_unset_or_filled(value.map(AsRef::as_ref)), expected, "{value:?}");
        }
    }
}
