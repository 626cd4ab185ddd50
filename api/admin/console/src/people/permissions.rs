//! Permissions in plain words.

use maud::{Markup, html};
use only1mcp_design::{Tone, badge};
use only1mcp_domain::model::{Glob, Permission};
use only1mcp_text::visible;

/// Returns what a permission allows, given its text in the API. An unknown one is shown as it is.
pub(super) fn describe(text: &str) -> Markup {
    let Some(permission) = Permission::parse(text) else { return html! { code { (visible(text)) } } };
    let words = match &permission {
        Permission::ToolExecute(pattern) => return items("Call", "tool", pattern),
        Permission::ToolView(pattern) => return items("See", "tool", pattern),
        Permission::ModelUse(pattern) => return items("Use", "model", pattern),
        Permission::ProviderToolUse(pattern) => return items("Let model providers run", "tool", pattern),
        Permission::GlobalAdmin => "Do everything in the tenant",
        Permission::GlobalRead => "Read all records, audit events and costs",
        Permission::ServerCreate => "Add upstreams",
        Permission::ServerDelete => "Delete upstreams",
        Permission::ServerModify => "Change upstreams",
        Permission::ServerView => "See upstreams",
        Permission::ToolAll => "Call every tool",
        Permission::AuditView => "Read the audit trail",
        Permission::AuditExport => "Export the audit trail",
        Permission::RecordingView => "Read the recorded arguments and results of everyone's calls",
        Permission::AuditDelete => "Run retention, which drops expired audit events",
        Permission::CostView => "See everyone's costs",
        Permission::CostViewOwn => "See their own costs",
        Permission::CostAllocate => "Assign costs to cost centers",
        Permission::CostBudgetSet => "Set budgets and prices",
        Permission::UserCreate => "Add people and service accounts",
        Permission::UserDelete => "Delete people and erase their data",
        Permission::UserModify => "Change people and manage their keys",
        Permission::UserImpersonate => "Act as another person",
        Permission::RoleAssign => "Define and grant roles, and change access rules",
    };
    let is_privileged = matches!(
        permission,
        Permission::GlobalAdmin
            | Permission::RoleAssign
            | Permission::UserModify
            | Permission::UserImpersonate
            | Permission::RecordingView
    );
    html! { (words) @if is_privileged { " " (badge(Tone::Warning, "Privileged")) } }
}

fn items(verb: &str, noun: &str, pattern: &Glob) -> Markup {
    html! {
        (verb)
        @if pattern.as_str() == "*" { " every " (noun) } @else {
            @if pattern.is_exact() { " " } @else { " " (noun) "s that match " }
            code { (visible(pattern.as_str())) }
        }
    }
}

pub(crate) fn permission_list(permissions: &[String]) -> Markup {
    html! {
        @if permissions.is_empty() { p.muted { "It has no permissions. Rules can still refer to it." } }
        @else { ul.bullets { @for permission in permissions { li { (describe(permission)) } } } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permissions_read_as_sentences() {
        let words = |text| describe(text).into_string();
        assert_eq!(words("ToolExecute(db__*)"), "Call tools that match <code>db__*</code>");
        assert_eq!(words("ToolView(*)"), "See every tool");
        assert_eq!(words("FromANewerNode<"), "<code>FromANewerNode&lt;</code>");
        assert!(words("RoleAssign").contains("Privileged"));
    }
}
