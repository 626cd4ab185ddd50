//! Works out what the import of a price map writes, and which of the prices that apply it changes.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_client::price_map::{FileName, Imported, PriceMap};
use only1mcp_domain::ids::{PriceId, TenantId};
use only1mcp_domain::model::Glob;
use only1mcp_domain::price::{Dated as _, PriceEntry, PriceSubject, version_at};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use super::entries::to_message;
use super::list::{book_of, visible};
use super::unusual::KnownPrices;
use crate::error::AdminError;
use crate::ports::View;

const CHANGES_MAX: usize = 2_000;

/// The writes for one model, in order.
pub(super) struct Writes {
    /// Scheduled versions that the map no longer has.
    pub(super) withdrawn: Vec<PriceId>,
    /// Each with its start, unless that is the time of the write.
    pub(super) prices: Vec<(Arc<PriceEntry>, Option<u64>)>,
}

/// Leaves the models that the request selects.
pub(super) fn select(map: &mut PriceMap, only: Option<&Glob>, models: &[String]) {
    if let Some(only) = only {
        let is_named = |name: &FileName| only.matches(&name.model) || only.matches(&name.full());
        map.entries.retain(|one| is_named(&one.name));
        map.skipped.retain(|skipped| is_named(&skipped.name));
    }
    if !models.is_empty() {
        let entries: Vec<_> = map.entries.iter().map(|one| Arc::new(one.entry.clone())).collect();
        let book = book_of(&entries);
        let found = entries.first().into_iter().flat_map(|any| {
            let names = models.iter().filter_map(|name| name.split_once('/'));
            names.filter_map(|(provider, model)| {
                book.model_price(&any.tenant, provider, model, any.valid_from)
            })
        });
        let wanted: BTreeSet<&PriceId> = found.map(|price| &price.id).collect();
        map.entries.retain(|one| wanted.contains(&one.entry.id));
        map.skipped.retain(|skipped| map.entries.iter().any(|one| one.name == skipped.name));
    }
}

/// Removes the rates that nodes of release 36 cannot decode. The first refresh after the upgrade adds them.
pub(super) fn without_new_meters(map: &mut PriceMap) {
    for price in map.entries.iter_mut().flat_map(|one| [&mut one.entry].into_iter().chain(&mut one.scheduled))
    {
        price.lines.retain(|line| !line.meter.needs_level_37());
        for variant in &mut price.variants {
            variant.lines.retain(|line| !line.meter.needs_level_37());
        }
        price.variants.retain(|variant| !variant.lines.is_empty() || variant.factor.is_some());
    }
    map.entries.retain(|one| !one.entry.lines.is_empty());
}

/// Returns the patterns with which schedules select the same models. A list of models stands for all of their providers'.
pub(super) fn patterns(map: &PriceMap, only: String, models: &[String]) -> BTreeSet<String> {
    if models.is_empty() {
        return BTreeSet::from([only]);
    }
    map.entries.iter().filter_map(|one| Some(format!("{}/*", one.name.provider.as_ref()?))).collect()
}

/// Removes the models with a price that needs a confirmation, so that they keep the one they have.
pub(super) fn take_unusual(view: &View, map: &mut PriceMap) -> Vec<pb::RefusedPrice> {
    let (known, mut refused) = (KnownPrices::new(&view.state), Vec::new());
    map.entries.retain(|one| {
        let mut timeline = [&one.entry].into_iter().chain(&one.scheduled);
        let Some(message) = timeline.find_map(|price| known.objection(&Arc::new(price.clone()), view.now))
        else {
            return true;
        };
        let code = AdminError::PriceUnusual { detail: message.clone() }.code();
        refused.push(pb::RefusedPrice { price: one.entry.id.to_string(), code, message });
        false
    });
    refused
}

/// `from_ms`: the start that the request names.
pub(super) fn plan(
    state: &State,
    tenant: &TenantId,
    map: &PriceMap,
    from_ms: Option<u64>,
) -> (Vec<Writes>, pb::ImportPricesResponse) {
    let timelines = map.entries.iter().flat_map(|one| timelines(state, map, one));
    let all: Vec<Writes> = timelines.map(|timeline| writes(state, &timeline, from_ms)).collect();
    let before = book_of(visible(state, tenant).map(|one| &one.value));
    let mut response = pb::ImportPricesResponse { skipped: skipped(map), ..Default::default() };
    for one in &map.entries {
        let PriceSubject::Model { provider, model } = &one.entry.subject else { continue };
        let (mut is_new, mut is_changed, mut is_kept) = (false, false, false);
        let timeline: Vec<&PriceEntry> = [&one.entry].into_iter().chain(&one.scheduled).collect();
        // A scheduled price that the map has withdrawn or postponed is a change too.
        let stored = state
            .series_of(&Arc::new(one.entry.clone()))
            .filter(|old| old.is_imported())
            .map(|old| old.valid_from);
        let starts =
            timeline.iter().map(|price| price.valid_from).chain(stored.filter(|at| *at > state.log_time));
        for at in starts.collect::<BTreeSet<_>>() {
            let Some(price) = timeline.iter().rfind(|price| price.valid_from <= at) else { continue };
            let imported = Arc::new(PriceEntry { valid_from: at, ..PriceEntry::clone(price) });
            let old = before.model_price(tenant, provider, model, at);
            is_new |= old.is_none();
            let Some(old) = old.filter(|old| !old.is_imported() || !has_rates_of(old, &imported)) else {
                continue;
            };
            (is_changed, is_kept) = (is_changed || old.is_imported(), is_kept || !old.is_imported());
            if response.changes.len() < CHANGES_MAX && !has_rates_of(old, &imported) {
                let (before, imported) = (Some(to_message(old)), Some(to_message(&imported)));
                response.changes.push(pb::PriceChange { before, imported, is_kept: !old.is_imported() });
            }
        }
        *match () {
            () if is_changed => &mut response.changed,
            () if is_kept => &mut response.kept,
            () if is_new => &mut response.added,
            () => &mut response.unchanged,
        } += 1;
    }
    (all.into_iter().filter(|one| !one.prices.is_empty() || !one.withdrawn.is_empty()).collect(), response)
}

fn has_rates_of(one: &PriceEntry, other: &PriceEntry) -> bool {
    let has_all =
        |one: &PriceEntry, other: &PriceEntry| one.lines.iter().all(|line| other.lines.contains(line));
    has_all(one, other) && has_all(other, one) && one.variants == other.variants
}

/// Returns a model's prices under each id that they are stored with. Earlier versions put the provider before a model's full
/// name in the map. Such a price is kept up to date, because meterings may refer to it.
fn timelines(state: &State, map: &PriceMap, one: &Imported) -> Vec<Vec<Arc<PriceEntry>>> {
    let Imported { name, entry, scheduled } = one;
    let stored = |id: &PriceId| state.prices.get(&(entry.tenant.clone(), id.clone())).map(|one| &one.value);
    // A price that somebody set keeps its id.
    let own = [entry.id.to_string(), format!("list/{}", entry.id)]
        .map(|id| PriceId::new(id).ok())
        .into_iter()
        .flatten();
    let free = own
        .filter(|id| stored(id).is_none_or(|price| price.is_imported()))
        .min_by_key(|id| stored(id).is_none());
    let earlier = name.provider.clone().zip(PriceId::new(name.full()).ok()).and_then(|(provider, id)| {
        let subject = PriceSubject::Model { provider, model: name.model.clone() };
        let is_stored = stored(&id).is_some_and(|price| price.subject == subject && price.is_imported());
        (is_stored && !map.ids.contains(&id)).then_some((id, subject))
    });
    let places = free.map(|id| (id, entry.subject.clone())).into_iter().chain(earlier);
    let timeline = |(id, subject): (PriceId, PriceSubject)| {
        let prices = [entry].into_iter().chain(scheduled);
        prices
            .map(|price| Arc::new(PriceEntry { id: id.clone(), subject: subject.clone(), ..price.clone() }))
            .collect()
    };
    places.map(timeline).collect()
}

fn writes(state: &State, timeline: &[Arc<PriceEntry>], from_ms: Option<u64>) -> Writes {
    let mut writes = Writes { withdrawn: Vec::new(), prices: Vec::new() };
    let Some(first) = timeline.first() else { return writes };
    let versions =
        || state.versions_of::<Arc<PriceEntry>>(&first.tenant, first.id.as_str()).map(|one| &one.value);
    let begins = |at: TimestampMs| timeline.iter().any(|price| price.valid_from == at);
    let later =
        versions().filter(|old| old.is_imported() && old.valid_from > first.valid_from.max(state.log_time));
    // The record with the plain id goes last, because another version then takes that id.
    writes.withdrawn = later.filter(|old| !begins(old.valid_from)).map(|old| old.id.clone()).collect();
    writes.withdrawn.reverse();
    for price in timeline {
        let start_ms = if price == first { from_ms } else { Some(price.valid_from.0) };
        let is_stored = version_at(versions(), price.valid_from)
            .is_some_and(|old| old.has_terms_of(price) && start_ms.is_none_or(|ms| ms == old.valid_from.0));
        if !is_stored {
            writes.prices.push((price.clone(), start_ms));
        }
    }
    writes
}

fn skipped(map: &PriceMap) -> Vec<pb::SkippedPrice> {
    let imported: BTreeSet<&FileName> = map.entries.iter().map(|one| &one.name).collect();
    let mut all: Vec<_> = map.skipped.iter().collect();
    all.sort_by_key(|skipped| !imported.contains(&skipped.name));
    let to_wire = |one: &only1mcp_client::price_map::Skipped| pb::SkippedPrice {
        model: one.name.model.clone(),
        field: one.field.clone(),
        reason: one.reason.to_string(),
    };
    all.into_iter().map(to_wire).collect()
}
