//! Lists prices and discounts, each with whether it applies now.

use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::price::{Discount, PriceBook, PriceEntry, PriceSubject, version_at};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_proto::admin as pb;
use pb::list_prices_request::Subject;

use super::providers::Providers;
use super::{discounts, entries, history, refresh};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::wire;

/// Returns the prices of the tenant and of `system`.
pub(super) fn visible<'a>(
    state: &'a State,
    tenant: &TenantId,
) -> impl Iterator<Item = &'a Versioned<Arc<PriceEntry>>> {
    state.prices.values().filter(move |one| one.value.tenant == *tenant || one.value.tenant.is_system())
}

pub(super) fn book_of<'a>(prices: impl IntoIterator<Item = &'a Arc<PriceEntry>>) -> PriceBook {
    let mut book = PriceBook::default();
    prices.into_iter().for_each(|price| book.add_price(price.clone()));
    book
}

fn rank(price: &Arc<PriceEntry>) -> String {
    let origin = if price.is_imported() { "imported" } else { "set" };
    format!("{origin} in {}", price.tenant)
}

pub(crate) async fn prices(
    core: &Core,
    call: &AdminCall,
    message: pb::ListPricesRequest,
) -> Result<pb::ListPricesResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let list =
        Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &[tenant.as_str()])?;
    let (state, now) = (&*list.view.state, list.view.now);
    let is_listed = |one: &Versioned<Arc<PriceEntry>>| message.history || !state.is_past(&one.value);
    let (rows, next_page_token) = match &message.subject {
        Some(subject) => (
            visible(state, &tenant).filter(|one| is_listed(one) && matches(&one.value, subject)).collect(),
            String::new(),
        ),
        None => {
            let start = wire::start(&tenant, list.after.as_deref())?;
            list.take(
                &core.pins,
                &state.prices,
                start,
                |(of, _)| *of == tenant,
                is_listed,
                |(_, id)| id.to_string(),
            )
        }
    };
    let book = book_of(visible(state, &tenant).map(|one| &one.value));
    let providers = Providers::of(state, &tenant);
    let records = rows.into_iter().map(|record| {
        let price = &record.value;
        let winner = match (&message.subject, &price.subject) {
            (Some(Subject::Tool(tool)), _) => book.tool_price(&tenant, tool, now),
            (Some(Subject::Model(pb::ModelName { provider, model })), _)
            | (None, PriceSubject::Model { provider, model }) => {
                book.model_price(&tenant, provider, model, now)
            }
            (None, PriceSubject::Tool(_)) => version_at(state.series_of(price), now),
        };
        let (status, reason) = history::status(price, winner, now, rank);
        let (status, reason) = match providers.unknown(price) {
            Some(why) if status == "applies" => ("unused".to_owned(), format!("{reason}, but {why}")),
            _ => (status, reason),
        };
        pb::PriceRecord { status, reason, ..entries::to_wire(record) }
    });
    Ok(pb::ListPricesResponse {
        warnings: refresh::problems(state, &tenant, now),
        read: core.read_info(&list.view),
        records: records.collect(),
        next_page_token,
    })
}

/// Whether the price would apply if there were no other.
fn matches(price: &Arc<PriceEntry>, subject: &Subject) -> bool {
    let (book, tenant, at) = (book_of([price]), &price.tenant, price.valid_from);
    match subject {
        Subject::Tool(tool) => book.tool_price(tenant, tool, at).is_some(),
        Subject::Model(name) => book.model_price(tenant, &name.provider, &name.model, at).is_some(),
    }
}

pub(crate) async fn discounts(
    core: &Core,
    call: &AdminCall,
    message: pb::ListDiscountsRequest,
) -> Result<pb::ListDiscountsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let list =
        Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &[tenant.as_str()])?;
    let (state, now, start) =
        (&*list.view.state, list.view.now, wire::start(&tenant, list.after.as_deref())?);
    let is_listed = |one: &Versioned<Arc<Discount>>| message.history || !state.is_past(&one.value);
    let (rows, next_page_token) = list.take(
        &core.pins,
        &state.discounts,
        start,
        |(of, _)| *of == tenant,
        is_listed,
        |(_, id)| id.to_string(),
    );
    let scope = |discount: &Arc<Discount>| match discount.provider.as_str() {
        "" => "for providers without their own".to_owned(),
        provider => format!("for {provider}"),
    };
    let records = rows.into_iter().map(|record| {
        let (status, reason) =
            history::status(&record.value, version_at(state.series_of(&record.value), now), now, scope);
        pb::DiscountRecord { status, reason, ..discounts::to_wire(record) }
    });
    Ok(pb::ListDiscountsResponse {
        read: core.read_info(&list.view),
        records: records.collect(),
        next_page_token,
    })
}
