//! Reads the prices of models from a price map in LiteLLM's format, exactly as they are written: no number passes
//! through a float.
//!
//! [`parse`] is a pure function. What it does not understand it reports and never guesses. If one price of a model is
//! left out, calls may cost more than the entry says, so the caller must show what was skipped.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use only1mcp_domain::ids::{PriceId, TenantId};
use only1mcp_domain::money::ExactError;
use only1mcp_domain::price::{Currency, PriceEntry, PriceSubject, ValidationError, model_of};
use only1mcp_domain::time::TimestampMs;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::model::{ModelPrices, Skip, model_prices, provider, text};
use super::schedule::timeline;

/// The error of a file that is not a price map.
#[derive(Debug, thiserror::Error)]
#[error("the file is not a JSON object of models, at line {}, column {}", .0.line(), .0.column())]
pub struct PriceMapError(#[from] serde_json::Error);

/// The content of a price map.
#[derive(Debug, Default)]
pub struct PriceMap {
    /// The valid prices, in the order of the file.
    pub entries: Vec<Imported>,
    /// The ids of all entries of the file, even if the caller removes some from `entries`.
    pub ids: BTreeSet<PriceId>,
    pub skipped: Vec<Skipped>,
}

/// The price of one model.
#[derive(Debug)]
pub struct Imported {
    pub name: FileName,
    pub entry: PriceEntry,
    /// The prices that follow it, ascending.
    pub scheduled: Vec<PriceEntry>,
}

/// A model's name and provider as the file gives them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FileName {
    pub provider: Option<String>,
    pub model: String,
}

impl FileName {
    /// Returns the name with the provider in front, even if the name begins with the provider already.
    pub fn full(&self) -> String {
        self.provider
            .as_ref()
            .map_or_else(|| self.model.clone(), |provider| format!("{provider}/{}", self.model))
    }
}

/// A model that was left out, or one price of a model that was imported.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Skipped {
    pub name: FileName,
    pub field: Option<String>,
    pub reason: SkipReason,
}

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.field {
            Some(field) => write!(f, "{}, {field}: {}", self.name.model, self.reason),
            None => write!(f, "{}: {}", self.name.model, self.reason),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SkipReason {
    #[error("is not a JSON object")]
    NotAnObject,
    #[error("appears earlier in the file with the same provider")]
    Again,
    #[error("has another price under {full}, which is used instead")]
    OtherName { full: String },
    #[error("is an alias of {target}, which the file does not have")]
    NoTarget { target: String },
    #[error("appears twice in the model")]
    TwiceInModel,
    #[error("is not priced by tokens (mode {mode:?})")]
    Mode { mode: String },
    #[error("names no provider")]
    NoProvider,
    #[error("has no supported price")]
    NoPrice,
    #[error("is not a number")]
    NotANumber,
    #[error("is null, which is not a price: skipped")]
    Null,
    #[error("{0}")]
    BadNumber(ExactError),
    #[error("is zero: declare the meter free by hand if it is")]
    ZeroPrice,
    #[error("depends on the context size, but has no ascending ranges from 0: skipped")]
    ContextSize,
    #[error("depends on the search context size, which responses do not report: the highest price is used")]
    SearchSize,
    #[error("has prices for usage that is not metered: those are skipped")]
    PartlyUnknown,
    #[error("is not a list of prices, each with its effective_at")]
    Schedule,
    #[error("depends on the time of day, which is not supported: skipped")]
    OffPeak,
    #[error("multiplies the price of some calls by a factor: skipped")]
    Factor,
    #[error("is a price for usage that is not metered: skipped")]
    UnknownPrice,
    #[error("is not a valid entry: {0}")]
    Invalid(ValidationError),
    #[error("is not a valid id: {0}")]
    BadName(only1mcp_domain::ids::IdError),
}

/// Reads a whole map, as prices of `tenant` in USD that apply from `valid_from` on, each for one unit. An entry's id is
/// its provider and model as a metering names them, without the provider that the file may put in front of a model's
/// name.
/// Errors: the text is not a JSON object. Errors in single models are in `skipped`.
pub fn parse(text: &str, tenant: &TenantId, valid_from: TimestampMs) -> Result<PriceMap, PriceMapError> {
    let models: Members<'_> = serde_json::from_str(text)?;
    let by_name: BTreeMap<&str, &RawValue> =
        models.0.iter().rev().map(|(name, raw)| (name.as_str(), *raw)).collect();
    let mut map = PriceMap::default();
    let mut places: BTreeMap<PriceId, usize> = BTreeMap::new();
    for (model, raw) in &models.0 {
        let mut name = FileName { provider: None, model: model.clone() };
        let mut fields = Vec::new();
        let read = model_fields(raw, &by_name).and_then(|model| {
            name.provider = provider(&model);
            let timeline = timeline(model, valid_from)?.into_iter();
            let entries =
                timeline.map(|(from, model)| entry(tenant, from, &name, model_prices(&model, &mut fields)?));
            let mut scheduled = entries.collect::<Result<Vec<_>, _>>()?;
            Ok((scheduled.remove(0), scheduled))
        });
        let mut seen = BTreeSet::new();
        fields.retain(|(field, _)| seen.insert(field.clone()));
        let skipped = |(field, reason)| Skipped { name: name.clone(), field, reason };
        map.skipped.extend(fields.into_iter().map(skipped));
        match read {
            Ok((entry, scheduled)) => {
                match places.get(&entry.id).and_then(|place| map.entries.get_mut(*place)) {
                    None => {
                        places.insert(entry.id.clone(), map.entries.len());
                        map.entries.push(Imported { name, entry, scheduled });
                    }
                    Some(known) => map.skipped.extend(one_of_two(known, Imported { name, entry, scheduled })),
                }
            }
            Err(skip) => map.skipped.push(skipped(skip)),
        }
    }
    map.ids = places.into_keys().collect();
    Ok(map)
}

/// Keeps one of two prices of the same model: the one whose name has the provider in front, which is more precise.
/// Returns the other one if it differs.
fn one_of_two(known: &mut Imported, other: Imported) -> Option<Skipped> {
    if known.name.model == other.name.model {
        // A file may name a model twice.
        return Some(Skipped { name: other.name, field: None, reason: SkipReason::Again });
    }
    let same = known.entry.lines == other.entry.lines && known.entry.variants == other.entry.variants;
    let less =
        if other.name.model.len() > known.name.model.len() { std::mem::replace(known, other) } else { other };
    let reason = SkipReason::OtherName { full: known.name.model.clone() };
    (!same).then_some(Skipped { name: less.name, field: None, reason })
}

/// Returns the fields of one model, or of the model that it is an alias of.
fn model_fields<'t>(raw: &'t RawValue, by_name: &BTreeMap<&str, &'t RawValue>) -> Result<Members<'t>, Skip> {
    let fields: Members<'_> = serde_json::from_str(raw.get()).map_err(|_| (None, SkipReason::NotAnObject))?;
    let Some(target) = text(&fields, "alias_of") else { return Ok(fields) };
    let found = by_name.get(target.as_str()).and_then(|raw| serde_json::from_str(raw.get()).ok());
    found.ok_or((None, SkipReason::NoTarget { target }))
}

fn entry(
    tenant: &TenantId,
    valid_from: TimestampMs,
    name: &FileName,
    ModelPrices { lines, variants, token_limits }: ModelPrices,
) -> Result<PriceEntry, Skip> {
    let (provider, model) = model_of(name.provider.as_deref().unwrap_or_default(), &name.model);
    let id =
        PriceId::new(format!("{provider}/{model}")).map_err(|error| (None, SkipReason::BadName(error)))?;
    let entry = PriceEntry {
        id,
        tenant: tenant.clone(),
        subject: PriceSubject::Model { provider: provider.to_owned(), model: model.to_owned() },
        currency: Currency::USD,
        valid_from,
        validity: Default::default(),
        imported: true,
        version: 0,
        lines,
        free: Vec::new(),
        variants,
        token_limits,
    };
    entry.validate(|_| false).map_err(|fault| (None, SkipReason::Invalid(fault)))?;
    Ok(entry)
}

/// The members of a JSON object in their order. A name may occur more than once.
pub(crate) struct Members<'t>(pub(crate) Vec<(String, &'t RawValue)>);

impl<'t> Members<'t> {
    pub(super) fn get(&self, name: &str) -> Option<&'t RawValue> {
        self.0.iter().find(|(field, _)| field == name).map(|(_, raw)| *raw)
    }
}

impl<'t> Deserialize<'t> for Members<'t> {
    fn deserialize<D: Deserializer<'t>>(deserializer: D) -> Result<Self, D::Error> {
        struct Reader;

        impl<'t> Visitor<'t> for Reader {
            type Value = Members<'t>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a JSON object")
            }

            fn visit_map<A: MapAccess<'t>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut members = Vec::new();
                while let Some(member) = map.next_entry()? {
                    members.push(member);
                }
                Ok(Members(members))
            }
        }

        deserializer.deserialize_map(Reader)
    }
}
