//! Validation and event descriptions of statement policies. The proposer checks the time zone and the template's syntax.

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, StatementPolicy};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::Currency;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, ensure, invalid, text, zone};

const MARKUP_PLACES: u8 = 4;

/// Like [`text`], but line breaks and tabs are allowed.
pub(super) fn lines(field: &str, value: &str, max: usize) -> Check {
    text(field, &value.replace(['\n', '\t'], " "), max)
}

fn markup(percent: &str) -> Check {
    let number = Exact::parse(percent).map_err(|error| invalid("markup_percent", error.to_string()))?;
    let is_allowed = number <= Exact::from(limits::MARKUP_PERCENT_MAX) && number.scale() <= MARKUP_PLACES;
    let problem = format!("is above {}, or has more than four decimal places", limits::MARKUP_PERCENT_MAX);
    ensure(is_allowed, "markup_percent", &problem)
}

impl Kind for StatementPolicy {
    const TITLE: &'static str = "statement policy";
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const SINCE_LEVEL: u32 = limits::release_24::ANALYTICS;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let template = (!self.template.is_empty()).then(|| Sha3::digest(&self.template).to_string());
        Object::new()
            .text("zone", &self.zone)
            .text("currency", &self.currency)
            .text("markup_percent", &self.markup_percent)
            .text("title", &self.title)
            .text("issuer", &self.issuer)
            .text("note", &self.note)
            .optional("template_sha3_256", template)
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        if !self.zone.is_empty() {
            zone("zone", &self.zone)?;
        }
        if !self.currency.is_empty() {
            Currency::parse(&self.currency).map_err(|error| invalid("currency", error.to_string()))?;
        }
        if !self.markup_percent.is_empty() {
            markup(&self.markup_percent)?;
        }
        text("title", &self.title, limits::NAME_BYTES_MAX)?;
        lines("issuer", &self.issuer, limits::LABEL_BYTES_MAX)?;
        lines("note", &self.note, limits::DESCRIPTION_BYTES_MAX)?;
        lines("template", &self.template, limits::STATEMENT_TEMPLATE_BYTES_MAX)
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
