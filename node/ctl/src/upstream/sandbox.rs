//! `ctl upstream sandbox` and `reset`, and the sandbox options of `ctl upstream create`.

use anyhow::{Context as _, ensure};
use clap::{Args, ValueEnum};
use only1mcp_domain::limits::FEATURE_LEVEL_PROTECTION;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::command::UpstreamRef;
use crate::client::session::Session;
use crate::client::write::{ConditionalArgs, WriteArgs};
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

#[derive(Args, Debug, Default, PartialEq, Eq)]
#[command(next_help_heading = "Sandbox of a command")]
pub(crate) struct SandboxArgs {
    /// Whether the process runs in a sandbox; required by default.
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
    /// Remove port 443, which launchers such as npx need to download a server.
    #[arg(long)]
    deny_https: bool,
}

#[derive(Args, Debug)]
pub(crate) struct SetSandboxArgs {
    #[command(flatten)]
    which: UpstreamRef,
    #[command(flatten)]
    sandbox: SandboxArgs,
    #[command(flatten)]
    write: ConditionalArgs,
}

impl SandboxArgs {
    /// Returns `None` without any option, which leaves the choice to the node.
    pub(super) fn message_if_given(&self) -> Option<Box<m::Sandbox>> {
        (*self != Self::default()).then(|| Box::new(self.message()))
    }

    fn message(&self) -> m::Sandbox {
        let mode = match self.sandbox {
            Some(Mode::Required) | None => m::SandboxMode::Required,
            Some(Mode::BestEffort) => m::SandboxMode::BestEffort,
            Some(Mode::Disabled) => m::SandboxMode::Disabled,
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
        }
    }
}

/// Fails unless every node applies sandboxes. An older one would ignore the field, and start the process without it.
pub(super) async fn require_support(session: &Session) -> anyhow::Result<()> {
    check_level(session.cluster().status(pb::StatusRequest {}).await?.into_inner().feature_level)
}

fn check_level(level: u32) -> anyhow::Result<()> {
    ensure!(
        level >= FEATURE_LEVEL_PROTECTION,
        "sandbox options need feature level {FEATURE_LEVEL_PROTECTION}, and the cluster is at {level}: upgrade it first"
    );
    Ok(())
}

pub(super) async fn set(session: &Session, args: SetSandboxArgs) -> anyhow::Result<()> {
    let UpstreamRef { id, tenant } = args.which;
    let request = pb::GetUpstreamRequest {
        consistency: session.consistency(),
        tenant,
        upstream: id.clone(),
        ..Default::default()
    };
    let answer = session.upstreams().get_upstream(request).await?.into_inner();
    let record = answer.record.context("the server's answer is incomplete")?;
    let mut upstream = record.upstream.context("the server's answer is incomplete")?;
    let kind = upstream.transport.as_ref().and_then(|transport| transport.kind.as_ref());
    ensure!(
        matches!(kind, Some(m::transport::Kind::Stdio(_))),
        "upstream {id} has no command, so it has no sandbox"
    );
    // An older node would ignore the field, and report success.
    ensure!(
        record.sandbox_support.is_some(),
        "this node's version has no sandbox: upgrade the cluster first"
    );
    let sandbox = args.sandbox.message();
    let mode = mode_name(&sandbox);
    upstream.sandbox = Some(Box::new(sandbox));
    // The answer has no secrets, and the node keeps the stored ones.
    let request =
        pb::PutUpstreamRequest { options: args.write.options_or(record.revision), upstream: Some(upstream) };
    let send = || async { session.upstreams().put_upstream(request.clone()).await };
    let result = session.send(send).await?.result;
    let what = format!("the sandbox of upstream {id} is set, with mode {mode}");
    session.report_write(&what, result, json!({"upstream": id, "mode": mode}))
}

pub(super) async fn reset(session: &Session, which: UpstreamRef, write: WriteArgs) -> anyhow::Result<()> {
    let UpstreamRef { id, tenant } = which;
    let request = pb::ResetUpstreamRequest { options: write.options(), tenant, upstream: id.clone() };
    let send = || async { session.upstreams().reset_upstream(request.clone()).await };
    let result = session.send(send).await?.result;
    let what = format!("upstream {id} is reset; its next start installs it again");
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
pub(super) fn to_json(upstream: &m::Upstream, support: &pb::SandboxSupport) -> Value {
    let none = m::Sandbox { mode: m::SandboxMode::Disabled.into(), ..Default::default() };
    let sandbox = upstream.sandbox.as_deref().unwrap_or(&none);
    json!({
        "mode": mode_name(sandbox),
        "read": sandbox.read,
        "write": sandbox.write,
        "connect_ports": sandbox.connect_ports,
        "listen_ports": sandbox.listen_ports,
        "deny_https": sandbox.deny_https,
        "reset_at": (sandbox.reset_at_ms > 0).then(|| time_text(sandbox.reset_at_ms)),
        "landlock_abi": support.landlock_abi,
        "enforced": support.enforced,
        "not_enforced": support.not_enforced,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sandbox_options_need_their_feature_level() {
        check_level(FEATURE_LEVEL_PROTECTION).unwrap();
        let error = check_level(FEATURE_LEVEL_PROTECTION - 1).unwrap_err().to_string();
        assert!(error.contains("is at 22: upgrade it first"), "{error}");
    }
}
