//! Tool labels, which say what a tool does with data. Flow rules are denies and restrictions with conditions on them.

use crate::decide::Matching;
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{Glob, KindGroup, KindInfo, ReplayImpact, named};
use crate::records::{CountBound, Record, sum, texts};

named! {
    FlowLabel {
        /// The tool returns content that an outsider may have written.
        Untrusted = "untrusted",
        /// The tool returns data that must not leave.
        Private = "private",
        /// The tool can send data to an outsider.
        Outward = "outward",
    }
}

/// A set of labels.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct FlowLabels(u8);

impl FlowLabels {
    pub const NONE: Self = Self(0);
    /// The labels that expose the key that calls the tool.
    pub const SOURCES: Self = Self::NONE.with(FlowLabel::Untrusted).with(FlowLabel::Private);

    pub const fn with(self, label: FlowLabel) -> Self {
        Self(self.0 | (1 << label as u8))
    }

    pub fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub fn intersection(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    pub fn is_empty(self) -> bool {
        self == Self::NONE
    }

    pub fn contains(self, label: FlowLabel) -> bool {
        self.includes(Self::NONE.with(label))
    }

    pub fn includes(self, other: Self) -> bool {
        self.intersection(other) == other
    }

    /// Whether a tool with these labels meets a condition that asks for any of `wanted`. An empty one asks for nothing.
    pub fn meet(self, wanted: Self) -> bool {
        wanted.is_empty() || !self.intersection(wanted).is_empty()
    }

    pub fn iter(self) -> impl Iterator<Item = FlowLabel> {
        FlowLabel::ALL.iter().copied().filter(move |label| self.contains(*label))
    }

    pub fn names(self) -> Vec<&'static str> {
        self.iter().map(FlowLabel::name).collect()
    }

    /// Errors: the first name that is no label.
    pub fn parse<T: AsRef<str>>(names: &[T]) -> Result<Self, String> {
        let label = |name: &T| {
            let name = name.as_ref();
            FlowLabel::parse(name).ok_or_else(|| format!("{name:?} is none of untrusted, private, outward"))
        };
        names.iter().map(label).collect()
    }
}

impl FromIterator<FlowLabel> for FlowLabels {
    fn from_iter<I: IntoIterator<Item = FlowLabel>>(labels: I) -> Self {
        labels.into_iter().fold(Self::NONE, Self::with)
    }
}

/// Gives labels to tools, prompts and resources. An item has the labels of all records that cover it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ToolLabel {
    pub tenant: TenantId,
    pub id: RecordId,
    pub tools: Vec<Glob>,
    pub except_tools: Vec<Glob>,
    pub labels: FlowLabels,
    /// How long a call exposes its key; 0: `limits::EXPOSURE_MS`. Units: milliseconds.
    pub exposure_ms: u64,
    pub description: String,
}

impl ToolLabel {
    pub fn covers(&self, item: &str) -> bool {
        Matching::Uris.covers(&self.tools, &self.except_tools, item)
    }
}

/// What the labels mean for one call. The evaluator computes it, and the admission carries it to `apply`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CallFlow {
    /// The labels of the item.
    pub labels: FlowLabels,
    /// How long the call exposes its key; 0 if it does not. Units: milliseconds.
    pub exposure_ms: u64,
    /// The key's exposure on which the call was decided, if an enforced rule depends on it. `apply` voids the admission
    /// if the key is exposed to more by then.
    pub decided_on: Option<FlowLabels>,
}

impl CallFlow {
    /// Adds the labels of a record that covers the item.
    pub fn with(self, record: &ToolLabel) -> Self {
        let exposure_ms = match (record.labels.meet(FlowLabels::SOURCES), record.exposure_ms) {
            (false, _) => 0,
            (true, 0) => limits::EXPOSURE_MS,
            (true, ms) => ms,
        };
        Self {
            labels: self.labels.union(record.labels),
            exposure_ms: self.exposure_ms.max(exposure_ms),
            ..self
        }
    }

    /// The labels to which the call exposes its key.
    pub fn sources(&self) -> FlowLabels {
        self.labels.intersection(FlowLabels::SOURCES)
    }
}

impl Record for ToolLabel {
    const INFO: KindInfo = KindInfo::new("tool_label", "tool label")
        .summary("Which tools read untrusted content, read private data, or send outward.")
        .listed(KindGroup::Access, 60)
        .columns("labels tools except_tools exposure")
        .main("id labels tools except_tools exposure description")
        .on_delete("Keys that its tools have exposed stay exposed until that expires.")
        .impact(ReplayImpact::Scoped);
    const BOUND: CountBound = (limits::rules_per_tenant_max, "tool labels in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.description]),
            texts(self.tools.iter().chain(&self.except_tools).map(Glob::as_str)),
            texts(self.labels.names()),
        ])
    }
}
