//! Pins: the approved definition of a tool, a prompt or a server's instructions, and any different one seen since.
//! Definitions are JSON that only nodes parse. A pin with an empty name marks the initial listing of its kind as complete.

use serde_json::Value;

use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, ReplayImpact, Upstream, named};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

named! {
    /// What a pin holds. Tools came first, so their name is empty.
    PinKind {
        Tool = "",
        Prompt = "prompt",
        Instructions = "instructions",
    }
}

impl PinKind {
    /// What the ids of an upstream's pins of this kind begin with. No upstream's id contains a `+`.
    fn owner(self, upstream: &UpstreamId) -> String {
        match self {
            Self::Tool => upstream.to_string(),
            Self::Prompt | Self::Instructions => format!("{upstream}+{}", self.name()),
        }
    }

    /// With other values than the approved ones in these members, the item is another.
    pub fn contract(self) -> &'static [&'static str] {
        match self {
            Self::Tool => &["inputSchema", "outputSchema", "annotations"],
            Self::Prompt => &["arguments"],
            Self::Instructions => &[],
        }
    }

    pub fn pin_id(self, upstream: &UpstreamId, name: &str) -> RecordId {
        match self {
            Self::Tool => RecordId::under(upstream, name),
            Self::Prompt | Self::Instructions => RecordId::under(&self.owner(upstream), name),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ToolPin {
    /// The upstream's owner.
    pub tenant: TenantId,
    pub id: RecordId,
    pub upstream: UpstreamId,
    pub kind: PinKind,
    /// The name at the upstream. For instructions it is that of their kind.
    pub tool: String,
    /// Empty for a new tool.
    pub approved: String,
    /// The definition awaiting approval; may be empty.
    pub seen: String,
    /// Suspicious traits of the newer of the two definitions.
    pub marks: Vec<String>,
    /// In a pin with an empty name: the initial listing did not approve definitions with marks.
    pub holds_marked: bool,
}

impl ToolPin {
    /// Whether the definition that awaits approval is new, or differs in more than its texts.
    pub fn changes_contract(&self) -> bool {
        let parse = |json: &str| serde_json::from_str::<Value>(json).ok();
        !self.seen.is_empty()
            && parse(&self.approved).zip(parse(&self.seen)).is_none_or(|(approved, seen)| {
                self.kind
                    .contract()
                    .iter()
                    .chain(&["digest"])
                    .any(|name| approved.get(*name) != seen.get(*name))
            })
    }
}

impl State {
    /// Returns the pins of an upstream, of all kinds and in no useful order.
    pub fn tool_pins(&self, tenant: &TenantId, upstream: &UpstreamId) -> Vec<&ToolPin> {
        PinKind::ALL.iter().flat_map(|kind| self.pins_of_kind(tenant, upstream, *kind)).collect()
    }

    pub fn pins_of_kind(&self, tenant: &TenantId, upstream: &UpstreamId, kind: PinKind) -> Vec<&ToolPin> {
        crate::lookup::under(&self.plain.tool_pins, tenant, &kind.owner(upstream))
    }

    pub fn tool_pin(&self, tenant: &TenantId, upstream: &UpstreamId, tool: &str) -> Option<&ToolPin> {
        self.pin(tenant, upstream, PinKind::Tool, tool)
    }

    pub fn pin(
        &self,
        tenant: &TenantId,
        upstream: &UpstreamId,
        kind: PinKind,
        name: &str,
    ) -> Option<&ToolPin> {
        self.pin_by_id(tenant, &kind.pin_id(upstream, name))
    }

    /// `id` is the result of [`PinKind::pin_id`].
    pub fn pin_by_id(&self, tenant: &TenantId, id: &RecordId) -> Option<&ToolPin> {
        self.plain.tool_pins.get(&(tenant.clone(), id.clone())).map(|pin| &pin.value)
    }

    /// Whether the upstream's definitions of this kind are pinned.
    pub fn pins_kind(&self, upstream: &Upstream, kind: PinKind) -> bool {
        (kind == PinKind::Tool || self.feature_level() >= limits::release_24::PROTECTION)
            && self.is_pinned(upstream)
    }

    /// Whether an initial listing of the upstream holds back definitions with marks. It does not for an upstream that was
    /// pinned before release 24, whose prompts and instructions clients have been getting since.
    pub fn holds_marked(&self, tenant: &TenantId, upstream: &UpstreamId) -> bool {
        self.feature_level() >= limits::release_24::PROTECTION
            && self.tool_pin(tenant, upstream, "").is_none_or(|first| first.holds_marked)
    }
}

/// `None` for tools, whose events name no kind.
pub fn pin_kind_name(kind: PinKind) -> Option<&'static str> {
    (kind != PinKind::Tool).then(|| kind.name())
}

impl Record for ToolPin {
    const INFO: KindInfo = KindInfo::new("tool_pin", "tool pin")
        .summary(
            "The approved definition of each tool and prompt, an upstream's instructions, and any change that \
             awaits approval.",
        )
        .listed(KindGroup::Upstreams, 40)
        .columns("upstream marks")
        .read_only(
            "Nodes pin a tool when they first see it. Approve a changed definition on its upstream's page.",
        )
        .page("upstreams")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (
        |level| limits::PINS_PER_UPSTREAM_MAX.saturating_mul(limits::upstreams_per_tenant_max(level)),
        "pinned tools in one tenant",
    );

    fn size_bytes(&self) -> usize {
        sum([
            texts([
                self.tenant.as_str(),
                self.id.as_str(),
                self.upstream.as_str(),
                &self.tool,
                &self.approved,
                &self.seen,
            ]),
            texts(&self.marks),
            texts(pin_kind_name(self.kind)),
        ])
    }
}
