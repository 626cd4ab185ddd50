//! `ctl upstream sandbox` and `reset`, and the sandbox options of `ctl upstream create`.

use anyhow::{Context as _, ensure};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum};
use only1mcp_files::omissions::without_fields;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::command::UpstreamRef;
use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs, WriteArgs};
use crate::parse::time_text;

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum Mode {
    /// The process does not start on a kernel without Landlock.
    Required,
    /// The process runs unrestricted on a kernel without Landlock.
    #[value(alias = "best_effort")]
    BestEffort,
    /// The process can do whatever the node's user can.
    Disabled,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum Home {
    /// Each principal has a directory that no other can read, and finds it through every node.
    Private,
    /// Everybody uses the same directory, through every node.
    Shared,
    /// Each node has a directory for all its callers. Only for upstreams that keep nothing but caches.
    #[value(alias = "per_node")]
    PerNode,
}

#[derive(Args, Debug, Default, PartialEq, Eq)]
#[command(next_help_heading = "Sandbox of a command")]
pub(crate) struct SandboxArgs {
    /// Whether the process runs in a sandbox; required by default, unless it is stored as best-effort.
    #[arg(long, value_name = "MODE")]
    sandbox: Option<Mode>,
    /// An absolute path on the nodes that it may read and execute. May be repeated.
    #[arg(long, value_name = "PATH")]
    allow_read: Vec<String>,
    /// An absolute path on the nodes that it may also change, or a Unix socket to connect to. May be repeated.
    #[arg(long, value_name = "PATH")]
    allow_write: Vec<String>,
    /// A port that it may connect to, on any host, besides 443. May be repeated.
    #[arg(long, value_name = "PORT")]
    allow_connect: Vec<u16>,
    /// A port that it may listen on; 0 for one that the kernel chooses. May be repeated.
    #[arg(long, value_name = "PORT")]
    allow_listen: Vec<u16>,
    /// Remove port 443, which launchers such as npx need to download an MCP server.
    #[arg(long)]
    deny_https: bool,
    /// Whose data its home directory holds. A new upstream's is private; a stored one keeps its setting. A change
    /// moves no data.
    #[arg(long, value_name = "MODE")]
    home: Option<Home>,
    /// Let it ask clients for their roots. Those are paths on the client's machine, which it then opens on the node.
    #[arg(long)]
    pass_roots: bool,
}

#[derive(Args, Debug)]
pub(crate) struct SetSandboxArgs {
    #[command(flatten)]
    which: UpstreamRef,
    #[command(flatten)]
    sandbox: SandboxArgs,
    #[command(flatten)]
    write: ConditionalArgs,
    #[command(flatten)]
    clear: ClearArgs,
}

#[derive(Args, Debug)]
pub(crate) struct ResetArgs {
    #[command(flatten)]
    which: UpstreamRef,
    /// Delete only this principal's home directory.
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    principal: Option<String>,
    /// The principal's tenant, if the upstream is shared.
    #[arg(long, value_name = "ID", requires = "principal")]
    principal_tenant: Option<String>,
    /// Delete only the home directories on the node with this name, such as a lost one.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    node: Option<String>,
    #[command(flatten)]
    write: WriteArgs,
}

impl SandboxArgs {
    /// Returns `None` without any option, which leaves the choice to the node.
    pub(super) fn message_if_given(&self) -> Option<Box<m::Sandbox>> {
        (*self != Self::default()).then(|| Box::new(self.message()))
    }

    /// Keeps the settings that no option mentions, but turns a disabled sandbox on.
    fn applied_to(&self, stored: Option<&m::Sandbox>) -> m::Sandbox {
        fn given_or<T: Clone>(given: Vec<T>, stored: &[T]) -> Vec<T> {
            if given.is_empty() { stored.to_vec() } else { given }
        }
        let new = self.message();
        let Some(old) = stored else { return new };
        let keeps_mode = self.sandbox.is_none() && old.mode() == m::SandboxMode::BestEffort;
        m::Sandbox {
            mode: if keeps_mode { old.mode } else { new.mode },
            read: given_or(new.read, &old.read),
            write: given_or(new.write, &old.write),
            connect_ports: given_or(new.connect_ports, &old.connect_ports),
            listen_ports: given_or(new.listen_ports, &old.listen_ports),
            deny_https: new.deny_https || old.deny_https,
            pass_roots: new.pass_roots || old.pass_roots,
            ..new
        }
    }

    fn message(&self) -> m::Sandbox {
        let mode = match self.sandbox {
            Some(Mode::Required) | None => m::SandboxMode::Required,
            Some(Mode::BestEffort) => m::SandboxMode::BestEffort,
            Some(Mode::Disabled) => m::SandboxMode::Disabled,
        };
        let home = match self.home {
            None => m::HomeMode::Unspecified,
            Some(Home::Private) => m::HomeMode::Private,
            Some(Home::Shared) => m::HomeMode::Shared,
            Some(Home::PerNode) => m::HomeMode::PerNode,
        };
        let ports = |ports: &[u16]| ports.iter().copied().map(u32::from).collect::<Vec<u32>>();
        m::Sandbox {
            mode: mode.into(),
            read: self.allow_read.clone(),
            write: self.allow_write.clone(),
            connect_ports: ports(&self.allow_connect),
            listen_ports: ports(&self.allow_listen),
            deny_https: self.deny_https,
            reset_at_ms: 0,
            home: home.into(),
            pass_roots: self.pass_roots,
        }
    }
}

pub(super) async fn set(session: &Session, args: SetSandboxArgs) -> anyhow::Result<()> {
    let UpstreamRef { id, tenant } = args.which;
    let request = pb::GetUpstreamRequest {
        consistency: session.consistency(),
        tenant,
        upstream: id.clone(),
        ..Default::default()
    };
    let answer = session.call_once(request).await?;
    let record = answer.record.context("the node's answer is incomplete")?;
    let upstream = record.upstream.context("the node's answer is incomplete")?;
    let mut upstream =
        without_fields("upstream", &upstream, &args.clear.clear).map_err(anyhow::Error::msg)?;
    let kind = upstream.transport.as_ref().and_then(|transport| transport.kind.as_ref());
    ensure!(
        matches!(kind, Some(m::transport::Kind::Stdio(_))),
        "upstream {id} has no command, so it has no sandbox"
    );
    let sandbox = args.sandbox.applied_to(upstream.sandbox.as_deref());
    let mode = mode_name(&sandbox);
    upstream.sandbox = Some(Box::new(sandbox));
    // The answer has no secrets, and the node keeps the stored ones.
    let options = args.clear.added_to(args.write.options_or(record.revision));
    let request = pb::PutUpstreamRequest { options, upstream: Some(upstream) };
    let result = session.send(request).await?.result;
    let what = format!("the sandbox of upstream {id} is set, with mode {mode}");
    session.report_write(&what, result, json!({"upstream": id, "mode": mode}))
}

pub(super) async fn reset(session: &Session, args: ResetArgs) -> anyhow::Result<()> {
    let ResetArgs { which: UpstreamRef { id, tenant }, principal, principal_tenant, node, write } = args;
    if principal.is_some() || node.is_some() {
        let request = pb::DeleteHomesRequest {
            options: write.options(),
            tenant,
            upstream: id.clone(),
            principal: principal.unwrap_or_default(),
            principal_tenant: principal_tenant.unwrap_or_default(),
            node: node.unwrap_or_default(),
        };
        let result = session.send(request).await?.result;
        let what = format!("those home directories of upstream {id} are deleted");
        return session.report_write(&what, result, json!({"upstream": id}));
    }
    let request = pb::ResetUpstreamRequest { options: write.options(), tenant, upstream: id.clone() };
    let result = session.send(request).await?.result;
    let what = format!(
        "upstream {id} is reset: its home directories are deleted, and its next start installs it again"
    );
    session.report_write(&what, result, json!({"upstream": id}))
}

fn mode_name(sandbox: &m::Sandbox) -> &'static str {
    match sandbox.mode() {
        m::SandboxMode::Required | m::SandboxMode::Unspecified => "required",
        m::SandboxMode::BestEffort => "best_effort",
        m::SandboxMode::Disabled => "disabled",
    }
}

/// Returns the sandbox of a stdio upstream, and what the answering node enforces of it.
pub(super) fn to_json(upstream: &m::Upstream, record: &pb::UpstreamRecord) -> Option<Value> {
    let support = record.sandbox_support.as_ref()?;
    let none = m::Sandbox { mode: m::SandboxMode::Disabled.into(), ..Default::default() };
    let sandbox = upstream.sandbox.as_deref().unwrap_or(&none);
    let home = match sandbox.home() {
        _ if sandbox.mode() == m::SandboxMode::Disabled => None,
        m::HomeMode::Private => Some("private"),
        m::HomeMode::Shared => Some("shared"),
        m::HomeMode::PerNode | m::HomeMode::Unspecified => Some("per_node"),
    };
    Some(json!({
        "mode": mode_name(sandbox),
        "home": home,
        "homes_by_node": record.homes,
        "pass_roots": sandbox.pass_roots || sandbox.home() == m::HomeMode::Unspecified,
        "read": sandbox.read,
        "write": sandbox.write,
        "connect_ports": sandbox.connect_ports,
        "listen_ports": sandbox.listen_ports,
        "deny_https": sandbox.deny_https,
        "reset_at": (sandbox.reset_at_ms > 0).then(|| time_text(sandbox.reset_at_ms)),
        "landlock_abi": support.landlock_abi,
        "enforced": support.enforced,
        "not_enforced": support.not_enforced,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_keep_the_other_settings() {
        let stored = m::Sandbox {
            mode: m::SandboxMode::BestEffort.into(),
            connect_ports: vec![5432],
            read: vec!["/old".to_owned()],
            deny_https: true,
            pass_roots: true,
            ..Default::default()
        };
        assert_eq!(SandboxArgs::default().applied_to(Some(&stored)), stored);
        let args = SandboxArgs { allow_read: vec!["/new".to_owned()], ..Default::default() };
        assert_eq!(
            args.applied_to(Some(&stored)),
            m::Sandbox { read: args.allow_read.clone(), ..stored.clone() }
        );
        let off = m::Sandbox { mode: m::SandboxMode::Disabled.into(), ..stored };
        assert_eq!(args.applied_to(Some(&off)).mode(), m::SandboxMode::Required);
    }
}
