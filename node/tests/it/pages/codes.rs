//! Finds error codes in the source, and compares permissions and built-in roles with their page.

use std::collections::BTreeSet;

use only1mcp_domain::model::{BUILT_IN_ROLES, Permission};

use super::assert_documented;
use super::literals::{Literal, literals};
use super::page::{Page, files, root};

/// The source before a literal that makes a single word in capitals a code. Words joined by `_` always are one.
const CODE_PREFIXES: [&str; 5] = ["code = ", "code: ", "failed(", "Fault::new(", "Failure::new("];

/// The product's source files, without tests and benches.
fn sources() -> Vec<String> {
    let is_test = |name: &String| {
        name.contains("/tests/")
            || name.contains("/test-support/")
            || name.contains("/benches/")
            || name.ends_with("tests.rs")
            || name.ends_with("build.rs")
    };
    let all = ["api", "node", "proto", "raft", "storage"].map(|directory| files(directory, ".rs"));
    all.concat().into_iter().filter(|name| !is_test(name)).collect()
}

fn is_upper(text: &str) -> bool {
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_uppercase());
    text.len() > 3 && text.split('_').all(is_word)
}

/// Whether the literal belongs to something else: an environment variable, or a code of S3, Jira or Squid.
fn is_foreign(literal: &Literal<'_>) -> bool {
    let read_by = ["env!(", "env = ", ".env(", "var(", "var_os(", "reason.contains("];
    let owners = [
        "ONLY1MCP_",
        "AWS_",
        "AZURE_",
        "GCE_",
        "GOOGLE_",
        "KUBERNETES_",
        "XDG_",
        "STANDARD_IA",
        "ERR_",
        "GIT_",
        "PIP_",
        "SSL_",
        "UV_",
        "ANTHROPIC_",
        "CLAUDE_",
        "CODEX_",
        "GEMINI_",
        "OPENAI_",
        "OPENCODE_",
        "LEVEL_",
        "SSH_",
        "VSCODE_",
        "WAYLAND_",
    ];
    let variables = [
        "ALL_PROXY",
        "HTTP_PROXY",
        "HTTPS_PROXY",
        "NO_PROXY",
        "_ENV_PROXY",
        "_CA_BUNDLE",
        "_CA_CERTS",
        "_API_KEY",
    ];
    owners.iter().any(|owner| literal.text.starts_with(owner))
        || variables.iter().any(|end| literal.text.ends_with(end))
        || read_by.iter().any(|by| literal.before.ends_with(by))
}

/// The code in a literal: the whole text, or the end of a message in parentheses.
fn code(literal: &Literal<'_>) -> Option<String> {
    let Literal { before, text } = literal;
    let first_line = text.lines().next().unwrap_or_default();
    if let Some((_, code)) = first_line.strip_suffix(')').and_then(|text| text.rsplit_once(" (")) {
        return is_upper(code).then(|| code.to_owned());
    }
    if !is_upper(text) {
        return None;
    }
    let in_table = || {
        let number = before
            .trim_end()
            .strip_suffix(',')
            .map(|before| before.trim_end_matches(|c: char| c.is_ascii_digit()));
        number.is_some_and(|before| before.ends_with("} = "))
    };
    let is_one = text.contains('_')
        || CODE_PREFIXES.iter().any(|place| before.ends_with(place))
        || before.ends_with(&format!("const {text}: &str = "))
        || before.rfind("fn ").is_some_and(|at| before[at..].starts_with("fn code("))
        || in_table();
    (is_one && !is_foreign(literal)).then(|| text.clone())
}

pub fn error_codes() -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for name in sources() {
        let source = std::fs::read_to_string(root().join(&name)).unwrap();
        found.extend(literals(&source).iter().filter_map(code));
    }
    found
}

pub fn json_rpc_numbers() -> BTreeSet<String> {
    let source = std::fs::read_to_string(root().join("api/mcp/protocol/src/json/error.rs")).unwrap();
    let numbers = source.lines().filter_map(|line| line.split_once(": i64 = ")?.1.strip_suffix(';'));
    numbers.map(str::to_owned).collect()
}

#[test]
fn every_permission_and_built_in_role_is_documented() {
    let page = Page::read("deploy/manual/guides/access-control.md");
    let plain = Permission::PLAIN.iter().map(|permission| permission.name().to_owned());
    let patterned =
        ["ToolExecute(PATTERN)", "ToolView(PATTERN)", "ModelUse(PATTERN)", "ProviderToolUse(PATTERN)"]
            .map(str::to_owned);
    assert_documented(&page, "permission", &plain.chain(patterned).collect());
    assert_documented(&page, "role", &BUILT_IN_ROLES.map(str::to_owned).into());
}
