//! Builds the API's record of an upstream. Callers who may change the upstream see its address and arguments without
//! their secrets. For others, all parts that may be secrets are removed.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use only1mcp_apply::{Required, required};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::model::{LandlockAbi, Permission, PinKind, SandboxMode, ToolPin, Transport, Upstream};
use only1mcp_domain::redact::Secrets;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::{admin as pb, model as m};

use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::{NodeHealth, ReplicaHealth, UpstreamHealth, UpstreamStatus, View};
use crate::records::Addresses as _;

/// Builds upstream records for one caller, by the policy of `view`.
pub(crate) struct RecordBuilder<'a> {
    pub(crate) core: &'a Core,
    pub(crate) call: &'a AdminCall,
    pub(crate) view: &'a View,
}

/// Returns a command that replaces an upstream by itself. It needs the same authority as any change of the upstream.
pub(crate) fn unchanged_put(upstream: &Upstream) -> Command {
    Command::Record(RecordCommand::PutUpstream { upstream: Box::new(upstream.clone()), if_revision: None })
}

impl RecordBuilder<'_> {
    /// `nodes` is empty unless the health on all members was asked for.
    pub(crate) fn build(&self, record: &Versioned<Upstream>, nodes: &[NodeHealth]) -> pb::UpstreamRecord {
        let (upstream, state) = (&record.value, &self.view.state);
        let may_change = self.may_change(upstream);
        // The upstream's own error texts may repeat secrets that it was sent.
        let secrets = LazyCell::new(|| {
            Secrets::all(self.core.upstream_with_values(state, upstream).as_ref().unwrap_or(upstream))
        });
        let shown = |text: &String| if may_change { text.clone() } else { secrets.redact(text) };
        let replica = |replica: &ReplicaHealth| pb::ReplicaHealth {
            url: replica.url.clone(),
            status: replica.status.name().to_owned(),
            detail: shown(&replica.detail),
            in_flight: replica.in_flight,
        };
        let model =
            |model: &pb::ModelHealth| pb::ModelHealth { detail: shown(&model.detail), ..model.clone() };
        let to_wire = |health: &UpstreamHealth| pb::UpstreamHealth {
            status: health.status.name().to_owned(),
            detail: shown(&health.detail),
            tools: health.tools,
            replicas: health.replicas.iter().map(replica).collect(),
            circuit_open: health.is_circuit_open,
            models: health.models.iter().map(model).collect(),
            in_flight: health.in_flight,
            since_ms: health.since.map(|at| at.0),
            left_out: Vec::new(),
        };
        let key = (upstream.tenant.clone(), upstream.id.clone());
        let unused =
            || pb::UpstreamHealth { status: UpstreamStatus::Unused.name().to_owned(), ..Default::default() };
        let own = self.core.ports.host.upstream_health(&key.0, &key.1);
        // Each node knows only the lists that it has fetched.
        let known = own.iter().chain(nodes.iter().filter_map(|node| node.upstreams.as_ref()?.get(&key)));
        let mut health = own.as_ref().map(to_wire);
        let mut named = BTreeSet::new();
        for item in known.flat_map(|health| &health.left_out).filter(|item| named.insert(*item)) {
            health.get_or_insert_with(unused).left_out.push(shown(item));
        }
        let nodes = nodes.iter().map(|NodeHealth { node, upstreams }| pb::NodeUpstreamHealth {
            node: node.0,
            node_name: state.nodes.get(node).map(|node| node.value.name.clone()).unwrap_or_default(),
            health: upstreams.as_ref().map(|all| all.get(&key).map_or_else(unused, to_wire)),
        });
        let mut definition = match may_change {
            true => m::Upstream::redacted(upstream),
            false => m::Upstream::redacted(&upstream.with_redacted_addresses()),
        };
        definition.hide_secrets();
        pb::UpstreamRecord {
            upstream: Some(definition),
            revision: record.revision,
            health,
            nodes: nodes.collect(),
            pinned: state.is_pinned(upstream),
            pending_tools: u32::try_from(self.pending_tools(upstream)).unwrap_or(u32::MAX),
            may_change,
            homes: Default::default(),
            sandbox_support: matches!(upstream.transport, Transport::Stdio { .. })
                .then(|| self.sandbox_support(upstream)),
        }
    }

    fn sandbox_support(&self, upstream: &Upstream) -> pb::SandboxSupport {
        let abi = self.core.ports.host.landlock_abi();
        let effective = if upstream.sandbox_mode() == SandboxMode::Disabled { LandlockAbi(0) } else { abi };
        let owned = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect::<Vec<String>>();
        pb::SandboxSupport {
            landlock_abi: abi.0,
            enforced: owned(effective.enforced()),
            not_enforced: owned(effective.not_enforced()),
        }
    }

    /// Returns the pins that are pending or marked, if the caller may read them.
    pub(crate) fn tool_changes(&self, upstream: &Upstream) -> Vec<&ToolPin> {
        let mut pins = self.view.state.tool_pins(&upstream.tenant, &upstream.id);
        pins.retain(|pin| !pin.seen.is_empty() || !pin.marks.is_empty());
        if !pins.is_empty()
            && !self.core.decide(self.call, self.view, &upstream.tenant, &Permission::ServerView).is_allow()
        {
            pins.clear();
        }
        pins.sort_by(|a, b| (a.kind.name(), &a.tool).cmp(&(b.kind.name(), &b.tool)));
        pins
    }

    fn pending_tools(&self, upstream: &Upstream) -> usize {
        self.tool_changes(upstream)
            .iter()
            .filter(|pin| !pin.seen.is_empty())
            .filter(|pin| pin.kind == PinKind::Instructions || !upstream.disabled_tools.contains(&pin.tool))
            .count()
    }

    pub(crate) fn needs_attention(&self, upstream: &Upstream, nodes: &[NodeHealth]) -> bool {
        let key = (upstream.tenant.clone(), upstream.id.clone());
        let mut health = nodes.iter().filter_map(|node| node.upstreams.as_ref()?.get(&key));
        upstream.enabled && (health.any(UpstreamHealth::has_failure) || self.pending_tools(upstream) > 0)
    }

    pub(crate) fn may_change(&self, upstream: &Upstream) -> bool {
        match required(&self.view.state, &unchanged_put(upstream), &self.call.actor()) {
            Required::Permission { tenant, permission } => {
                self.core.decide(self.call, self.view, &tenant, &permission).is_allow()
            }
            Required::Either { .. }
            | Required::Member { .. }
            | Required::Node { .. }
            | Required::Host
            | Required::LocalSocket => false,
        }
    }
}
