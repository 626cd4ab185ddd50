//! Price entries: put, get, delete.

use std::sync::Arc;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::PriceId;
use only1mcp_domain::limits::{PRICE_LINES_MAX, PRICE_VARIANTS_MAX};
use only1mcp_domain::model::Glob;
use only1mcp_domain::price::{
    Dated as _, Meter, PriceEntry, PriceLine, PriceSubject, PriceVariant, ServiceMode, TokenLimits, Validity,
    version_at,
};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::price::Subject;

use super::list::{book_of, visible};
use super::providers::{Providers, check_name};
use super::unusual::KnownPrices;
use super::{history, values};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::wire;

/// Builds the price that a request describes. The caller sets `valid_from`.
pub(crate) fn from_wire(call: &AdminCall, message: Option<pb::Price>) -> Result<PriceEntry, AdminError> {
    let message = message.ok_or_else(|| AdminError::invalid("price", "is missing"))?;
    let subject = match message.subject {
        None => return Err(AdminError::invalid("price.subject", "is missing: name a model or tools")),
        Some(Subject::Model(pb::ModelName { provider, model })) => PriceSubject::Model { provider, model },
        Some(Subject::Tools(pattern)) => {
            let glob = Glob::new(pattern).map_err(|error| AdminError::invalid("price.tools", error))?;
            PriceSubject::Tool(glob)
        }
    };
    values::check_length("price.lines", &message.lines, PRICE_LINES_MAX)?;
    values::check_length("price.free", &message.free, PRICE_LINES_MAX)?;
    let lines = message.lines.iter().enumerate().map(|(n, line)| line_from_wire("price", n, line));
    values::check_length("price.variants", &message.variants, PRICE_VARIANTS_MAX)?;
    let variants = message.variants.into_iter().enumerate().map(|(n, variant)| variant_from_wire(n, variant));
    let free = message.free.iter().enumerate();
    let free = free.map(|(n, meter)| values::meter(&format!("price.free[{n}]"), meter));
    Ok(PriceEntry {
        id: wire::id("price.id", &message.id)?,
        tenant: wire::id("price.tenant", &values::tenant(call, message.tenant))?,
        subject,
        currency: values::currency("price.currency", &message.currency)?,
        valid_from: TimestampMs::default(),
        validity: Validity { until: message.valid_until_ms.map(TimestampMs), is_dated: None },
        imported: false,
        version: 0,
        lines: lines.collect::<Result<_, _>>()?,
        free: free.collect::<Result<_, _>>()?,
        variants: variants.collect::<Result<_, _>>()?,
        token_limits: TokenLimits { context: message.context_tokens, output: message.output_tokens_max },
    })
}

fn variant_from_wire(position: usize, variant: pb::PriceVariant) -> Result<PriceVariant, AdminError> {
    let pb::PriceVariant { input_above, service_tier, speed, geography, lines, factor } = variant;
    let path = format!("price.variants[{position}]");
    values::check_length(&format!("{path}.lines"), &lines, Meter::ALL.len())?;
    let lines = lines.iter().enumerate().map(|(n, line)| line_from_wire(&path, n, line));
    let factor = (!factor.is_empty()).then(|| values::exact(&format!("{path}.factor"), &factor));
    Ok(PriceVariant {
        input_above,
        service: ServiceMode { tier: service_tier, speed, geography },
        lines: lines.collect::<Result<_, _>>()?,
        factor: factor.transpose()?,
    })
}

fn line_from_wire(parent: &str, position: usize, line: &pb::PriceLine) -> Result<PriceLine, AdminError> {
    let path = |field: &str| format!("{parent}.lines[{position}].{field}");
    Ok(PriceLine {
        meter: values::meter(&path("meter"), &line.meter)?,
        tier_from: line.tier_from,
        unit: if line.unit == 0 { 1 } else { line.unit },
        price: values::exact(&path("price"), &line.price)?,
    })
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutPriceRequest,
) -> Result<pb::PutPriceResponse, AdminError> {
    let price = from_wire(call, message.price.clone())?;
    let view = core.ports.cluster.view();
    let price = Arc::new(without_list_rates(PriceEntry { imported: message.imported, ..price }, &view.state));
    let given = message.price.as_ref().map(|price| (price.valid_from_ms, price.version)).unwrap_or_default();
    let (tenant, id) = (price.tenant.clone(), price.id.clone());
    let valid_from = history::chosen_start(&price, given, &view)?;
    let lost = (!message.imported)
        .then(|| lost_meters(&price, &view.state, valid_from.map_or(view.now, TimestampMs)));
    let mut warnings = history::later_versions::<Arc<PriceEntry>>(
        &view,
        &tenant,
        id.as_str(),
        (valid_from, price.validity.until),
    );
    warnings.extend(lost.flatten());
    if !message.imported {
        warnings.extend(Providers::of(&view.state, &tenant).unknown(&price));
    }
    let write = core.write(call, &message, tenant, |draft, view| {
        check_name(&price, &view.state)?;
        if !message.allow_unusual_price
            && let Some(detail) = KnownPrices::new(&view.state).objection(&price, view.now)
        {
            return Err(AdminError::PriceUnusual { detail });
        }
        let valid_from = history::chosen_start(&price, given, view)?;
        Ok(put_command(price, valid_from, draft.if_revision, view))
    });
    Ok(pb::PutPriceResponse { result: values::warn(write.await?, warnings) })
}

/// Builds the price of a file or a form. An exported price stays an imported one, unless somebody has edited it.
pub(crate) fn in_file(
    call: &AdminCall,
    message: pb::Price,
    view: &View,
) -> Result<Arc<PriceEntry>, AdminError> {
    let (from_ms, is_marked) = (message.valid_from_ms, message.imported);
    let price = Arc::new(from_wire(call, Some(message))?);
    // The error must not reveal the providers of another tenant. INVARIANT: P7
    if price.tenant == call.identity.tenant || call.identity.tenant.is_system() {
        check_name(&price, &view.state)?;
    }
    let stored = view.state.prices.get(&(price.tenant.clone(), price.id.clone())).map(|one| &one.value);
    let mut versions = view.state.versions_of::<Arc<PriceEntry>>(&price.tenant, price.id.as_str());
    let was_imported =
        is_marked && versions.any(|one| one.value.is_imported() && one.value.has_terms_of(&price));
    let imported = match stored {
        // An export from before a refresh must not fix the price at its old rates.
        Some(newer) if was_imported && newer.is_imported() && !newer.has_terms_of(&price) => {
            return Ok(newer.clone());
        }
        Some(old) => was_imported && old.is_imported(),
        None => is_marked,
    };
    let price = PriceEntry { imported, ..Arc::unwrap_or_clone(price) };
    Ok(history::starting_in_file(Arc::new(without_list_rates(price, &view.state)), from_ms, view))
}

/// Removes the further rates that an edit has only carried over from the import. They follow its own input and output.
fn without_list_rates(mut price: PriceEntry, state: &State) -> PriceEntry {
    let is_main = |line: &PriceLine| matches!(line.meter, Meter::UncachedInput | Meter::Output | Meter::Call);
    if price.imported || !price.lines.iter().any(is_main) {
        return price;
    }
    let versions = state.versions_of::<Arc<PriceEntry>>(&price.tenant, price.id.as_str());
    for old in versions.map(|one| &one.value).filter(|old| old.is_imported()) {
        if old.subject == price.subject {
            price.lines.retain(|line| is_main(line) || !old.lines.contains(line));
            price.variants.retain(|variant| !old.variants.contains(variant));
        }
    }
    price
}

/// Says which meters lose their price, because `price` takes the place of another one of the same model.
fn lost_meters(price: &PriceEntry, state: &State, at: TimestampMs) -> Option<String> {
    let PriceSubject::Model { provider, model } = &price.subject else { return None };
    let is_same_model = |one: &&Arc<PriceEntry>| one.subject == price.subject;
    let book = book_of(visible(state, &price.tenant).map(|one| &one.value).filter(is_same_model));
    let old = book.model_price(&price.tenant, provider, model, at)?;
    let has = |price: &PriceEntry, meter| {
        price.free.contains(&meter) || price.lines.iter().any(|line| line.meter == meter)
    };
    let lost = [Meter::UncachedInput, Meter::Output]
        .into_iter()
        .filter(|meter| has(old, *meter) && !has(price, *meter));
    let lost: Vec<&str> = lost.map(Meter::code).collect();
    (!lost.is_empty()).then(|| {
        format!(
            "unlike {}, it has no price for {}: hard budgets refuse such calls, and others are unpriced",
            old.id,
            lost.join(" and ")
        )
    })
}

pub(super) fn put_command(
    price: Arc<PriceEntry>,
    from_ms: Option<u64>,
    if_revision: Option<u64>,
    view: &View,
) -> Command {
    let price = Box::new(Arc::unwrap_or_clone(history::starting(price, from_ms, view)));
    Command::Record(if price.imported {
        RecordCommand::ImportPrice { price, if_revision }
    } else {
        RecordCommand::PutPrice { price, if_revision }
    })
}

pub(crate) fn to_wire(record: &Versioned<Arc<PriceEntry>>) -> pb::PriceRecord {
    pb::PriceRecord {
        price: Some(to_message(&record.value)),
        revision: record.revision,
        ..Default::default()
    }
}

pub(super) fn to_message(price: &PriceEntry) -> pb::Price {
    let subject = match &price.subject {
        PriceSubject::Model { provider, model } => {
            Subject::Model(pb::ModelName { provider: provider.clone(), model: model.clone() })
        }
        PriceSubject::Tool(glob) => Subject::Tools(glob.as_str().to_owned()),
    };
    let line = |line: &PriceLine| pb::PriceLine {
        meter: line.meter.code().to_owned(),
        tier_from: line.tier_from,
        unit: line.unit,
        price: line.price.to_string(),
    };
    let variant = |variant: &PriceVariant| pb::PriceVariant {
        input_above: variant.input_above,
        service_tier: variant.service.tier.clone(),
        speed: variant.service.speed.clone(),
        geography: variant.service.geography.clone(),
        lines: variant.lines.iter().map(line).collect(),
        factor: variant.factor.map(|factor| factor.to_string()).unwrap_or_default(),
    };
    pb::Price {
        tenant: price.tenant.to_string(),
        id: price.id.to_string(),
        subject: Some(subject),
        currency: price.currency.to_string(),
        valid_from_ms: Some(price.valid_from.0),
        lines: price.lines.iter().map(line).collect(),
        variants: price.variants.iter().map(variant).collect(),
        context_tokens: price.token_limits.context,
        output_tokens_max: price.token_limits.output,
        free: price.free.iter().map(|meter: &Meter| meter.code().to_owned()).collect(),
        version: price.version,
        valid_until_ms: price.validity.until.map(|until| until.0),
        imported: price.is_imported(),
    }
}

pub(crate) async fn get(
    core: &Core,
    call: &AdminCall,
    message: pb::GetPriceRequest,
) -> Result<pb::GetPriceResponse, AdminError> {
    let (tenant, id): (_, PriceId) = (call.tenant(&message.tenant)?, wire::id("price", &message.price)?);
    let view = core.read(call, message.consistency, &tenant).await?;
    let stored = view.state.prices.get(&(tenant.clone(), id.clone()));
    let mut record = to_wire(stored.ok_or_else(|| AdminError::not_found_in("price", (&tenant, &id)))?);
    let versions = view.state.versions_of::<Arc<PriceEntry>>(&tenant, id.as_str()).map(|one| &one.value);
    if let Some(version) = message.at_ms.and_then(|at| version_at(versions, TimestampMs(at))) {
        record.price = Some(pb::Price { id: id.to_string(), ..to_message(version) });
    }
    Ok(pb::GetPriceResponse { read: core.read_info(&view), record: Some(record) })
}

pub(crate) async fn delete(
    core: &Core,
    call: &AdminCall,
    message: pb::DeletePriceRequest,
) -> Result<pb::DeletePriceResponse, AdminError> {
    let (tenant, price): (_, PriceId) = (call.tenant(&message.tenant)?, wire::id("price", &message.price)?);
    let warning =
        history::left_version::<Arc<PriceEntry>>(&core.ports.cluster.view(), &tenant, price.as_str());
    let write = core.write(call, &message, tenant.clone(), |_, _| {
        Ok(Command::Record(RecordCommand::DeletePrice { tenant, price }))
    });
    Ok(pb::DeletePriceResponse { result: values::warn(write.await?, warning) })
}
