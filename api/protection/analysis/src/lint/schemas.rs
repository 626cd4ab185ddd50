//! Warns about tools whose schemas a rule or a mask cannot fully check.

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, NotChecked, PinKind, RecordName};
use only1mcp_inspection::SchemaGap;

use super::check::{Code, Lint, LintFinding};

/// The tools of one upstream that a warning names.
const NAMED_MAX: usize = 5;

/// The gaps in the schemas of each upstream that has any.
pub(super) type SchemaGaps = Vec<(RecordName, Vec<SchemaGap>)>;

impl Lint<'_> {
    pub(super) fn unchecked_schemas(&self, record: &AnyRecord) -> Vec<LintFinding> {
        match record {
            AnyRecord::InspectionRule(rule) if rule.input_schema => {
                let effect = match rule.not_checked {
                    Some(NotChecked::Refuse) => "Calls that depend on this are refused",
                    None if rule.enforces() => {
                        "Set `not_checked` to allow or refuse the calls that depend on this"
                    }
                    None | Some(NotChecked::Allow) => {
                        "Calls that depend on this pass with a `not_checked` finding"
                    }
                };
                self.of_gaps(effect, |gap| gap.affects_rule(rule))
            }
            AnyRecord::Mask(mask) if mask.check_schema => {
                let effect = "Answers that depend on this get a `not_checked` finding, and may be withheld";
                self.of_gaps(effect, |gap| gap.affects_mask(mask))
            }
            _ => Vec::new(),
        }
    }

    fn of_gaps(&self, effect: &str, applies: impl Fn(&SchemaGap) -> bool) -> Vec<LintFinding> {
        let mut found = Vec::new();
        for (upstream, gaps) in self.schema_gaps.get_or_init(|| self.find_gaps()) {
            let mut gaps = gaps.iter().take_while(|_| self.spend(1)).filter(|gap| applies(gap));
            let describe = |gap: &SchemaGap| format!("{} ({})", gap.tool, gap.describe());
            let mut named: Vec<String> = gaps.by_ref().take(NAMED_MAX).map(describe).collect();
            named.extend(Some(gaps.count()).filter(|more| *more > 0).map(|more| format!("and {more} more")));
            if !named.is_empty() {
                let text = format!("not checked in full: {}. {effect}", named.join(", "));
                found.push((Code::NotChecked, text, vec![upstream.clone()]));
            }
        }
        found
    }

    /// Reads the lists that this node has seen, or else the pins.
    fn find_gaps(&self) -> SchemaGaps {
        let mut all = Vec::new();
        for upstream in self.base.policy.mcp_upstreams(self.tenant) {
            let (owner, id) = (&upstream.tenant, &upstream.id);
            let gaps = self.node.schema_gaps(owner, id).unwrap_or_else(|| {
                let pins = of_tenant(&self.state.plain.tool_pins, owner).take_while(|_| self.spend(1));
                let pins = pins.filter(|pin| pin.kind == PinKind::Tool && pin.upstream == *id);
                let tools: Vec<_> =
                    pins.map(|pin| (format!("{id}__{}", pin.tool), pin.approved.as_str())).collect();
                SchemaGap::find(tools.iter().map(|(tool, definition)| (tool.as_str(), *definition)))
            });
            if !gaps.is_empty() {
                all.push((RecordName { tenant: owner.clone(), ..self.name("upstream", id) }, gaps));
            }
        }
        all
    }
}
