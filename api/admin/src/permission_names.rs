//! Checks the names of permissions, and suggests the nearest one for a name that does not exist.

use only1mcp_domain::model::{Glob, Permission};

use crate::error::AdminError;

/// The permissions that carry a pattern.
const WITH_PATTERN: [&str; 4] =
    ["ModelUse(PATTERN)", "ProviderToolUse(PATTERN)", "ToolExecute(PATTERN)", "ToolView(PATTERN)"];
/// Characters of a name that an error repeats and compares.
const CHARS_MAX: usize = 64;

fn names() -> Vec<&'static str> {
    Permission::PLAIN.iter().map(Permission::name).chain(WITH_PATTERN).collect()
}

/// Checks that every name is that of a permission.
/// Errors: an unknown name, with the list of permissions and the nearest one.
pub(crate) fn check(permissions: &[String]) -> Result<(), AdminError> {
    let Some(wrong) = permissions.iter().find(|text| Permission::parse(text).is_none()) else {
        return Ok(());
    };
    let pattern = WITH_PATTERN
        .iter()
        .find_map(|kind| wrong.strip_prefix(kind.strip_suffix("PATTERN)")?)?.strip_suffix(')'));
    if let Some(Err(fault)) = pattern.map(Glob::new) {
        return Err(AdminError::invalid("role", format!("Role.permissions: {fault}")));
    }
    let quoted: String = wrong.chars().take(CHARS_MAX).collect();
    let problem =
        format!("Role.permissions: {quoted:?} is not one of {}{}", names().join(", "), nearest(wrong));
    Err(AdminError::invalid("role", problem))
}

/// Returns `; the nearest is …`, or an empty text if no name is near.
pub(crate) fn nearest(text: &str) -> String {
    let typed: String = normalized(text).take(CHARS_MAX).collect();
    let near = names()
        .into_iter()
        .map(|name| (strsim::levenshtein(&typed, &normalized(name).collect::<String>()), name));
    match near.min() {
        Some((distance, name)) if distance * 2 <= typed.len() => format!("; the nearest is {name}"),
        _ => String::new(),
    }
}

/// Normalizes a name for comparison: `tool_execute(x)` becomes `toolexecute`.
fn normalized(text: &str) -> impl Iterator<Item = char> {
    let name = text.split_once('(').map_or(text, |(name, _)| name);
    name.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_permission_gets_the_list_and_nearest_name() {
        let check =
            |name: &str| check(&["AuditView".to_owned(), name.to_owned()]).map_err(|error| error.to_string());
        assert_eq!(check("ToolExecute(demo__*)"), Ok(()));
        for (typed, expected) in [
            ("AuditVeiw", "AuditView"),
            ("audit_view", "AuditView"),
            ("ToolExecute", "ToolExecute(PATTERN)"),
            ("ToolExec(demo__*)", "ToolExecute(PATTERN)"),
            ("user-create", "UserCreate"),
        ] {
            let error = check(typed).unwrap_err();
            assert!(error.contains("GlobalAdmin, GlobalRead, ServerCreate"), "{error}");
            assert!(error.ends_with(&format!("; the nearest is {expected}")), "{error}");
        }
        let long = check(&format!("ToolExecute({})", "x".repeat(257))).unwrap_err();
        assert!(long.ends_with("a tool pattern of 257 bytes; at most 256 are allowed"), "{long}");
        let far = check("xyz").unwrap_err();
        assert!(far.ends_with("ToolView(PATTERN)"), "{far}");
    }

    #[test]
    fn chars_max() {
        let error = check(&["x".repeat(CHARS_MAX + 1)]).unwrap_err().to_string();
        assert!(error.contains(&format!("\"{}\"", "x".repeat(CHARS_MAX))), "{error}");
        let whole = check(&["x".repeat(CHARS_MAX)]).unwrap_err().to_string();
        assert!(whole.contains(&format!("\"{}\"", "x".repeat(CHARS_MAX))), "{whole}");
    }
}
