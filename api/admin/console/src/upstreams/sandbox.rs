//! The sandbox of a stdio upstream, and what the answering node's kernel enforces of it.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, badge, facts};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{self, HomeMode, SandboxMode};

use super::detail::Subject;
use super::settings::names;
use crate::context::Context;
use crate::widgets::ctl_command;

/// Returns nothing for an upstream without a home directory.
pub(super) fn reset_button(ctx: &Context, subject: &Subject) -> Markup {
    let model::Upstream { id, sandbox, .. } = &subject.upstream;
    if sandbox.as_ref().is_none_or(|sandbox| sandbox.mode() == SandboxMode::Disabled) {
        return Markup::default();
    }
    let effect = html! {
        p { "Every node ends its processes and deletes its home directories, with all that it has installed or stored there for anybody." }
        (ctl_command(&["upstream", "reset", id, "--tenant", &ctx.tenant]))
    };
    ctx.confirm(&subject.action("reset"), "danger", "Reset", &format!("Reset {id}?"), effect)
}

fn ports<'a>(ports: impl Iterator<Item = &'a u32>) -> Markup {
    let ports: Vec<String> = ports.map(u32::to_string).collect();
    html! { @if ports.is_empty() { "None" } @else { (ports.join(", ")) } }
}

fn restrictions(restrictions: &[String]) -> Markup {
    html! { (restrictions.join(", ").replace('_', " ")) }
}

/// Returns nothing for an upstream that is no process.
pub(super) fn card(upstream: &model::Upstream, record: &pb::UpstreamRecord) -> Markup {
    let Some(support) = &record.sandbox_support else { return Markup::default() };
    let sandbox = upstream.sandbox.as_deref().filter(|sandbox| sandbox.mode() != SandboxMode::Disabled);
    let Some(sandbox) = sandbox else {
        let note =
            "The process can read the node's keys. Operators turn the sandbox on with ctl upstream sandbox.";
        return html! { (Card::new("Sandbox").note(note).body(facts([("Status", badge(Tone::Warning, "Disabled"))]))) };
    };
    let is_required = sandbox.mode() != SandboxMode::BestEffort;
    let status = match (support.enforced.is_empty(), support.not_enforced.is_empty()) {
        (true, _) if is_required => badge(Tone::Danger, "Cannot start without Landlock"),
        (true, _) => badge(Tone::Warning, "Not enforced without Landlock"),
        (false, false) => badge(Tone::Neutral, "Partly enforced"),
        (false, true) => badge(Tone::Success, "Enforced"),
    };
    let https = (!sandbox.deny_https).then_some(443_u32);
    let home = match sandbox.home() {
        HomeMode::Private => "One for each person",
        HomeMode::Shared => "One for everybody",
        HomeMode::PerNode | HomeMode::Unspecified => "One on each node, shared by its callers",
    };
    let homes: Vec<String> = record.homes.iter().map(|(node, count)| format!("{count} on {node}")).collect();
    let gets_roots = sandbox.pass_roots || sandbox.home() == HomeMode::Unspecified;
    let rows = [
        ("Status", status),
        ("Mode", html! { @if is_required { "Required" } @else { "Best effort" } }),
        ("Home directory", html! { (home) @if !homes.is_empty() { ". With data: " (homes.join(", ")) } }),
        ("Clients' roots", html! { @if gets_roots { "Passed" } @else { "Not passed" } }),
        ("Also reads", names(sandbox.read.iter())),
        ("Also writes", names(sandbox.write.iter())),
        ("Connects to ports", ports(https.iter().chain(&sandbox.connect_ports))),
        ("Listens on ports", ports(sandbox.listen_ports.iter())),
        ("Restricts", restrictions(&support.enforced)),
        ("Does not restrict", restrictions(&support.not_enforced)),
    ];
    let note = "On the kernel of the node that served this page.";
    html! { (Card::new("Sandbox").note(note).body(facts(rows))) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_depends_on_mode_and_kernel() {
        let shown = |mode: SandboxMode, enforced: &[&str]| {
            let sandbox = Some(Box::new(model::Sandbox { mode: mode.into(), ..Default::default() }));
            let enforced = enforced.iter().map(|name| (*name).to_owned()).collect();
            let support =
                pb::SandboxSupport { enforced, not_enforced: vec!["udp_ports".into()], landlock_abi: 0 };
            let record = pb::UpstreamRecord { sandbox_support: Some(support), ..Default::default() };
            card(&model::Upstream { sandbox, ..Default::default() }, &record).into_string()
        };
        assert!(shown(SandboxMode::Required, &[]).contains("Cannot start"));
        assert!(shown(SandboxMode::BestEffort, &[]).contains("Not enforced"));
        assert!(shown(SandboxMode::Disabled, &[]).contains("Disabled"));
        let partial = shown(SandboxMode::Required, &["files"]);
        assert!(
            ["Partly enforced", "udp ports", "443"].iter().all(|text| partial.contains(text)),
            "{partial}"
        );
    }
}
