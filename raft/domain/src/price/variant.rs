//! Variants of a model's price: other rates for long input, a service tier, a speed or a geography.

use std::fmt;

use crate::limits::{PRICE_FACTOR_MAX, PRICE_VARIANTS_MAX, SERVICE_NAME_BYTES_MAX, UNITS_MAX};
use crate::money::Exact;
use crate::price::entry::check_line;
use crate::price::validation::ensure;
use crate::price::{PriceEntry, PriceLine, PriceSubject, Problem, ValidationError};

/// How a provider serves a request, in the provider's own terms. An empty field names nothing.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ServiceMode {
    pub tier: String,
    pub speed: String,
    pub geography: String,
}

impl ServiceMode {
    /// Normalizes `service_tier`, `speed` and `inference_geo`. Cost records keep no free text, so that becomes `other`.
    pub fn new(tier: Option<&str>, speed: Option<&str>, geography: Option<&str>) -> Self {
        let name = |text: Option<&str>| {
            let name = text.unwrap_or_default().to_ascii_lowercase();
            if Self::is_name(&name) { name } else { "other".to_owned() }
        };
        let tier = match name(tier) {
            tier if tier == "fast" => "priority".to_owned(),
            tier if tier == "auto" => String::new(),
            tier => tier,
        };
        Self { tier, speed: name(speed), geography: name(geography) }
    }

    pub fn is_empty(&self) -> bool {
        self.names() == [""; 3]
    }

    /// Returns the tier, the speed and the geography.
    pub(crate) fn names(&self) -> [&str; 3] {
        [&self.tier, &self.speed, &self.geography]
    }

    /// Fills the empty fields from `other`.
    pub(super) fn or(&self, other: &Self) -> Self {
        let pick = |own: &str, other: &str| if own.is_empty() { other.to_owned() } else { own.to_owned() };
        Self {
            tier: pick(&self.tier, &other.tier),
            speed: pick(&self.speed, &other.speed),
            geography: pick(&self.geography, &other.geography),
        }
    }

    pub fn is_valid(&self) -> bool {
        self.names().into_iter().all(Self::is_name)
    }

    pub(crate) fn is_name(text: &str) -> bool {
        text.len() <= SERVICE_NAME_BYTES_MAX
            && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-'))
    }
}

/// The public names of [`ServiceMode::names`].
const FIELDS: [&str; 3] = ["service_tier", "speed", "geography"];

/// The limits of a model, as a price list states them. Units: tokens; 0 if unknown.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TokenLimits {
    pub context: u64,
    pub output: u64,
}

/// Prices for the model API requests that meet all of the variant's conditions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PriceVariant {
    /// The request has more input tokens than this, cached or not. 0 is no condition.
    pub input_above: u64,
    pub service: ServiceMode,
    /// They replace the entry's lines of their meters, and have no monthly tiers.
    pub lines: Vec<PriceLine>,
    /// Multiplies the prices of all tokens.
    pub factor: Option<Exact>,
}

/// The properties of a request that select variants.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Selector<'a> {
    pub input_tokens: u64,
    pub service: [&'a str; 3],
}

impl PriceVariant {
    pub(super) fn matches(&self, request: Selector<'_>) -> bool {
        let mut names = self.service.names().into_iter().zip(request.service);
        (self.input_above == 0 || request.input_tokens > self.input_above)
            && names.all(|(wanted, found)| wanted.is_empty() || wanted == found)
    }

    /// Whether `other` matches all requests that this variant matches, and more.
    pub(super) fn is_narrower_than(&self, other: &Self) -> bool {
        let smallest =
            Selector { input_tokens: self.input_above.saturating_add(1), service: self.service.names() };
        other.matches(smallest) && !self.has_conditions_of(other)
    }

    pub fn has_conditions_of(&self, other: &Self) -> bool {
        self.input_above == other.input_above && self.service == other.service
    }

    fn validate(&self, path: &impl Fn(&str) -> String) -> Result<(), ValidationError> {
        ensure(self.input_above <= UNITS_MAX, || path("input_above"), Problem::TooLarge { max: UNITS_MAX })?;
        for (field, name) in FIELDS.into_iter().zip(self.service.names()) {
            ensure(
                ServiceMode::is_name(name),
                || path(field),
                Problem::NotAServiceName { max: SERVICE_NAME_BYTES_MAX },
            )?;
        }
        let is_served = ServiceMode::new(Some(&self.service.tier), None, None).tier == self.service.tier;
        ensure(is_served, || path("service_tier"), Problem::TierAlias)?;
        ensure(!self.lines.is_empty() || self.factor.is_some(), || path("lines"), Problem::Empty)?;
        if let Some(factor) = self.factor {
            ensure(!factor.is_zero(), || path("factor"), Problem::Zero)?;
            ensure(
                factor <= Exact::from(PRICE_FACTOR_MAX),
                || path("factor"),
                Problem::TooLarge { max: PRICE_FACTOR_MAX },
            )?;
        }
        for (position, line) in self.lines.iter().enumerate() {
            let path = |field: &str| path(&format!("lines[{position}].{field}"));
            ensure(line.tier_from == 0, || path("tier_from"), Problem::TierInVariant)?;
            let before = self.lines.iter().take(position).find(|other| other.meter == line.meter);
            check_line(line, before, &path)?;
        }
        Ok(())
    }
}

/// Audit events contain this text.
impl fmt::Display for PriceVariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "input above {}", self.input_above)?;
        for (field, name) in FIELDS.into_iter().zip(self.service.names()).filter(|(_, name)| !name.is_empty())
        {
            write!(f, ", {field} {name}")?;
        }
        for line in &self.lines {
            write!(f, "; {}: {} for {}", line.meter, line.price, line.unit)?;
        }
        self.factor.map_or(Ok(()), |factor| write!(f, "; factor {factor}"))
    }
}

impl PriceEntry {
    pub(super) fn validate_variants(&self) -> Result<(), ValidationError> {
        let is_model = matches!(self.subject, PriceSubject::Model { .. });
        let TokenLimits { context, output } = self.token_limits;
        for (field, tokens) in [("context_tokens", context), ("output_tokens_max", output)] {
            ensure(is_model || tokens == 0, || field.to_owned(), Problem::NeedsModel)?;
            ensure(tokens <= UNITS_MAX, || field.to_owned(), Problem::TooLarge { max: UNITS_MAX })?;
        }
        let (count, max) = (self.variants.len(), PRICE_VARIANTS_MAX);
        ensure(is_model || count == 0, || "variants".to_owned(), Problem::NeedsModel)?;
        ensure(count <= max, || "variants".to_owned(), Problem::TooMany { count, max })?;
        for (position, variant) in self.variants.iter().enumerate() {
            let path = || format!("variants[{position}]");
            ensure(variant.input_above > 0 || !variant.service.is_empty(), path, Problem::NoCondition)?;
            let again = self.variants.iter().take(position).any(|other| other.has_conditions_of(variant));
            ensure(!again, path, Problem::SameConditions)?;
            variant.validate(&|field| format!("{}.{field}", path()))?;
        }
        Ok(())
    }
}
