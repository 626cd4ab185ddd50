//! Finds the changes of prices in a plan that need a confirmation.

use std::cell::LazyCell;

use only1mcp_domain::command::RecordWrite;
use only1mcp_domain::model::AnyRecord;
use only1mcp_proto::admin as pb;

use super::{Applier, Plan, in_record};
use crate::error::AdminError;
use crate::prices::history;
use crate::prices::unusual::KnownPrices;

impl Applier {
    /// Marks `answer`, and puts the warnings first, so that they are never truncated.
    /// Errors: the request would make a change that it does not confirm.
    pub(super) fn review_prices(
        &self,
        plan: &mut Plan,
        answer: &mut pb::ApplyResponse,
    ) -> Result<(), AdminError> {
        let Self { view, message, .. } = self;
        let (known, mut warnings) = (LazyCell::new(|| KnownPrices::new(&view.state)), Vec::new());
        for needed in plan.needed.iter().filter(|needed| !needed.forbidden) {
            let RecordWrite::Put { record, .. } = &needed.write else { continue };
            let place = (needed.name.kind.clone(), needed.name.name.clone());
            let mut require = |is_confirmed: bool, detail: &str, error| {
                warnings.push(format!("{} {}: {detail}", place.0, place.1));
                match is_confirmed || message.dry_run {
                    true => Ok(()),
                    false => Err(in_record(needed.position.unwrap_or(u32::MAX), &place, error)),
                }
            };
            if let AnyRecord::Price(price) = &**record
                && let Some(detail) = known.objection(price, view.now)
            {
                answer.has_unusual_price = true;
                require(
                    message.allow_unusual_price,
                    &detail,
                    AdminError::PriceUnusual { detail: detail.clone() },
                )?;
            }
            if let Some(detail) = history::correction(record, view) {
                answer.backdates_price = true;
                require(
                    message.allow_backdating,
                    &detail,
                    AdminError::PriceBackdated { detail: detail.clone() },
                )?;
            }
        }
        let after_retention = plan.shortenings.len().min(plan.warnings.len());
        plan.warnings.splice(after_retention..after_retention, warnings);
        Ok(())
    }
}
