//! Prices a call by the model that its response names, with the prices of its admission. INVARIANT: P1

use std::sync::Arc;

use only1mcp_cluster::ReportedUsage;
use only1mcp_domain::activity::{Admission, Hold};
use only1mcp_domain::cost::{Cost, UsedBefore};
use only1mcp_domain::ledger::{CallUse, TouchedLimit, uses};
use only1mcp_domain::limits::CALL_ACCOUNTS_MAX;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::{Meter, Metering, ModelQuote, PriceBook, Quote, QuoteRequest};
use only1mcp_domain::time::TimestampMs;

use crate::enforcer::Enforcer;
use crate::needs::{Plan, Terms};
use crate::priced::Touched;

/// What a call keeps from its admission if its response may name a model.
#[derive(Clone, Debug)]
pub(crate) struct ModelChoice {
    pub(crate) book: Arc<PriceBook>,
    pub(crate) metering: Arc<Metering>,
    pub(crate) item: String,
    pub(crate) used_before: UsedBefore,
    pub(crate) at: TimestampMs,
    /// The position of the held model in [`Metering::models`].
    pub(crate) held: usize,
}

/// The model that a call is charged for.
#[derive(Clone, Debug)]
pub(crate) struct ServingModel {
    provider: String,
    model: String,
    unpriced: Vec<Meter>,
    held: PicoUsd,
    at: TimestampMs,
    /// Whether it is only the dearest of several that may have served the call.
    is_presumed: bool,
    /// The declared model whose budgets count the call; `None` for those of all.
    pub(crate) counts_as: Option<String>,
    /// The called item, if the model is undeclared and has a price. Other names could open any number of accounts.
    undeclared_for: Option<String>,
}

impl ModelChoice {
    /// Replaces the held `quote` by that of the serving model.
    pub(crate) fn settle(
        &self,
        admission: &Admission,
        quote: &mut Quote,
        used: &ReportedUsage,
    ) -> Option<ServingModel> {
        let (held_provider, held_model) = self.metering.models().nth(self.held)?;
        let held = quote.hold().ok()?;
        let raised = quote.bounds();
        let request = QuoteRequest {
            tenant: &admission.tenant,
            tool: &self.item,
            used_before: &self.used_before,
            raised: &raised,
            at: self.at,
            hard: false,
            budget: false,
        };
        let named = used
            .model
            .as_deref()
            .and_then(|name| self.book.serving_quote(&request, &self.metering, quote, name).ok());
        let Some(ModelQuote { provider, model, quote: own, unpriced }) =
            named.filter(|named| named.quote.hold().is_ok())
        else {
            let has_run = used.amounts != ReportedUsage::nothing().amounts;
            return Some(ServingModel {
                provider: held_provider.to_owned(),
                model: held_model.to_owned(),
                unpriced: Vec::new(),
                held,
                at: self.at,
                is_presumed: has_run && (used.model.is_some() || !self.metering.other_models.is_empty()),
                counts_as: None,
                undeclared_for: None,
            });
        };
        let is_undeclared = own != *quote && self.metering.declared_model(&model).is_none();
        let undeclared_for = is_undeclared.then(|| self.item.clone());
        *quote = own;
        // An undeclared model must not be a way around the budgets of the declared ones.
        let counts_as =
            self.metering.declared_model(&model).map_or(held_model, |(_, declared)| declared).to_owned();
        Some(ServingModel {
            provider,
            model,
            unpriced,
            held,
            at: self.at,
            is_presumed: false,
            counts_as: Some(counts_as),
            undeclared_for,
        })
    }
}

impl Plan {
    /// Switches to the prices and budgets of the model that served the call.
    pub(crate) fn settle_model(&mut self, enforcer: &Enforcer, admission: &Admission, used: &ReportedUsage) {
        let Some(serving) = self.priced.settle_model(admission, used) else { return };
        if let Some(served) = &serving.counts_as {
            self.touched.retain(|touched| touched.model.as_ref().is_none_or(|model| model == served));
        }
        let Some(item) = &serving.undeclared_for else { return };
        let (view, parts) = (enforcer.view(), &enforcer.parts);
        let terms = Terms {
            state: &view.state,
            view: &view,
            personal: &*parts.personal,
            zones: &*parts.zones,
            now: serving.at,
        };
        let (caller, owner) = (&admission.caller, self.owner.clone().unwrap_or_default());
        let groups = if caller.tenant == admission.tenant {
            view.state.groups_of(&caller.tenant, &caller.principal)
        } else {
            Vec::new()
        };
        let call: CallUse<'_> = CallUse {
            tenant: &admission.tenant,
            caller_tenant: &admission.caller.tenant,
            principal: &admission.caller.principal,
            project: admission.caller.project.as_ref(),
            item,
            upstream: &admission.upstream,
            model: &serving.model,
            owner: &owner,
            groups: &groups,
            path: &*self.path,
        };
        let of_any_model = uses(terms.state, &CallUse { model: "", ..call });
        let own = uses(terms.state, &call).into_iter().filter(|limit| !of_any_model.contains(limit));
        let counted = self.counting.as_ref().map_or(0, |counting| counting.accounts.len());
        // Nothing was held on these budgets, so the whole charge is reported as an overrun.
        for TouchedLimit { account, limit } in
            own.take(CALL_ACCOUNTS_MAX.saturating_sub(self.touched.len() + counted))
        {
            let Ok((account, end)) = terms.account_now(&account, &limit) else { continue };
            if self.touched.iter().all(|touched| touched.hold.account != account) {
                let hold = Hold { account, end, amount: 0 };
                self.touched.push(Touched { hold, model: None, measure: limit.measure, hard: limit.hard });
            }
        }
    }
}

impl ServingModel {
    /// See [`Cost::budget_models`].
    pub(crate) fn budget_models(&self) -> Vec<String> {
        let declared = self.counts_as.iter().filter(|declared| **declared != self.model);
        declared.chain(self.undeclared_for.as_ref().map(|_| &self.model)).cloned().collect()
    }

    pub(crate) fn record_in(&self, cost: &mut Cost) {
        cost.provider.clone_from(&self.provider);
        cost.model.clone_from(&self.model);
        cost.held = self.held;
        cost.at_hold |= self.is_presumed;
        for line in cost.lines.iter_mut().filter(|line| self.unpriced.contains(&line.meter)) {
            (line.price, line.price_version, line.exchange_version, line.exchange) = (None, 0, 0, None);
        }
    }
}
