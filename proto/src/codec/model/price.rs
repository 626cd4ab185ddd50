//! Prices, meterings, discounts, exchange rates, and the quote in a hold.

use std::sync::Arc;

use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{
    Amounts, CacheDiscount, CommitmentDiscount, Currency, Discount, DiscountKind, Discounts, ExchangeRate,
    HeldDiscount, Meter, Metering, PriceEntry, PriceLine, PriceSubject, PriceVariant, Quote, QuoteLine,
    QuoteRate, ServiceMode, Step, TokenLimits, UsageSource, Validity, VolumeDiscount, VolumeTier,
};

use crate::codec::error::{DecodeError, Problem};
use crate::codec::fields::{enumeration, message_list};
use crate::codec::messages::{messages, pairs};
use crate::codec::parts::{Decoded, Text, record, required, text, wire_enum};
use crate::model;
use crate::model::discount::Kind;
use crate::model::meter_source::Source;
use crate::model::price_subject::Subject;

wire_enum!(
    Meter,
    model::Meter,
    "Meter",
    [
        UncachedInput,
        CacheRead,
        CacheWrite,
        Output,
        Reasoning,
        Call,
        Second,
        Byte,
        StoredByte,
        CacheWrite1h,
        Search,
        AudioInput,
        AudioOutput,
        ImageInput,
        ImageOutput,
        Container
    ]
);

macro_rules! printed_texts {
    ($($ty:ty),*) => {$(
        impl Text for $ty {
            fn read(text: &str) -> Result<Self, String> {
                Self::parse(text).map_err(|error| error.to_string())
            }

            fn to_wire(&self) -> String {
                self.to_string()
            }
        }
    )*};
}

printed_texts!(Currency, Exact);

pub(crate) fn write_amounts(amounts: &Amounts) -> Vec<model::MeterAmount> {
    let amount = |(meter, units)| model::MeterAmount { meter: enumeration::write(&meter), units };
    amounts.iter().map(amount).collect()
}

pub(crate) fn read_amounts(what: &'static str, wire: &[model::MeterAmount]) -> Decoded<Amounts> {
    let mut amounts = Amounts::default();
    for amount in wire {
        let meter: Meter = enumeration::read(what, amount.meter)?;
        if amounts.get(meter).is_some() {
            return Err(DecodeError::invalid(what, format!("names {meter} twice")));
        }
        amounts.set(meter, amount.units);
    }
    Ok(amounts)
}

impl From<&PriceSubject> for model::PriceSubject {
    fn from(subject: &PriceSubject) -> Self {
        let subject = match subject.clone() {
            PriceSubject::Model { provider, model } => {
                Subject::Model(model::ModelSubject { provider, model })
            }
            PriceSubject::Tool(tools) => Subject::Tools(tools.to_wire()),
        };
        Self { subject: Some(subject) }
    }
}

impl TryFrom<model::PriceSubject> for PriceSubject {
    type Error = DecodeError;

    fn try_from(wire: model::PriceSubject) -> Decoded<Self> {
        Ok(match required("PriceSubject.subject", wire.subject)? {
            Subject::Model(of) => Self::Model { provider: of.provider, model: of.model },
            Subject::Tools(tools) => Self::Tool(text("PriceSubject.tools", &tools)?),
        })
    }
}

impl From<&(Meter, UsageSource)> for model::MeterSource {
    fn from((meter, source): &(Meter, UsageSource)) -> Self {
        let source = match source.clone() {
            UsageSource::Pointer(pointer) => Source::Pointer(pointer),
            UsageSource::Difference { of, minus } => Source::Difference(model::UsageDifference { of, minus }),
            UsageSource::Counted => Source::Counted(model::UsageCounted {}),
        };
        Self { meter: enumeration::write(meter), source: Some(source) }
    }
}

impl TryFrom<model::MeterSource> for (Meter, UsageSource) {
    type Error = DecodeError;

    fn try_from(wire: model::MeterSource) -> Decoded<Self> {
        let source = match required("MeterSource.source", wire.source)? {
            Source::Pointer(pointer) => UsageSource::Pointer(pointer),
            Source::Difference(of) => UsageSource::Difference { of: of.of, minus: of.minus },
            Source::Counted(_) => UsageSource::Counted,
        };
        Ok((enumeration::read("MeterSource.meter", wire.meter)?, source))
    }
}

impl From<&DiscountKind> for Kind {
    fn from(kind: &DiscountKind) -> Self {
        match kind {
            DiscountKind::Cache(terms) => Self::Cache(terms.into()),
            DiscountKind::Volume(terms) => Self::Volume(terms.into()),
            DiscountKind::Commitment(terms) => Self::Commitment(terms.into()),
        }
    }
}

impl TryFrom<Kind> for DiscountKind {
    type Error = DecodeError;

    fn try_from(kind: Kind) -> Decoded<Self> {
        Ok(match kind {
            Kind::Cache(terms) => Self::Cache(terms.try_into()?),
            Kind::Volume(terms) => Self::Volume(terms.try_into()?),
            Kind::Commitment(terms) => Self::Commitment(terms.try_into()?),
        })
    }
}

pairs! {
    (String, String): model::MeteredModel { provider: identity, model: identity }
}

messages! {
    PriceLine <=> model::PriceLine { meter: enumeration, tier_from, unit, price: text }
    PriceVariant <=> model::PriceVariant { input_above, lines: message_list, factor: optional_text }
        + service: ServiceMode { tier as service_tier, speed, geography }
    PriceEntry <=> model::PriceEntry {
        subject: message, tenant: text, id: text, currency: text, valid_from as valid_from_ms: number, version,
        lines: message_list, free: enumeration_list, variants: message_list, imported,
    } + token_limits: TokenLimits { context as context_tokens, output as output_tokens_max }
        + validity: Validity { until as valid_until_ms: optional_number, is_dated }
    Metering <=> model::Metering {
        tenant: text, id: text, tools: text, provider, model, other_models: message_list, model_pointer,
        total_pointer, usage: message_list, bounds: amounts, tags,
    }
    CacheDiscount <=> model::CacheDiscount { share_above: text, factor: text }
    VolumeTier <=> model::VolumeTier { from, factor: text }
    VolumeDiscount <=> model::VolumeDiscount { tiers: message_list }
    CommitmentDiscount <=> model::CommitmentDiscount { factor: text }
    Discount <=> model::Discount { tenant: text, id: text, kind: message, valid_from as valid_from_ms: number, version, provider }
        + validity: Validity { until as valid_until_ms: optional_number, is_dated }
    ExchangeRate <=> model::ExchangeRate {
        currency: text, usd_per_unit: text, valid_from as valid_from_ms: number, version,
    }
    Step <=> model::QuoteStep { from, price: text }
    QuoteRate <=> model::QuoteRate {
        price: text, price_version, unit, steps: message_list, usd_per_unit: text, exchange_version,
        currency: optional_text, is_bound,
    }
    QuoteLine <=> model::QuoteLine { meter: enumeration, bound, rate: optional_message }
}

/// Implements the conversions of a record behind an `Arc`.
macro_rules! shared {
    ($($ty:ident),*) => {
        $(
            impl From<&Arc<$ty>> for model::$ty {
                fn from(record: &Arc<$ty>) -> Self {
                    record.as_ref().into()
                }
            }

            impl TryFrom<model::$ty> for Arc<$ty> {
                type Error = DecodeError;

                fn try_from(wire: model::$ty) -> Result<Self, DecodeError> {
                    wire.try_into().map(Self::new)
                }
            }
        )*
    };
}

impl From<&Quote> for model::Quote {
    fn from(quote: &Quote) -> Self {
        let Discounts { cache, volume, commitment } = &quote.discounts;
        let discounts = [
            cache.as_ref().map(|of| write_taken(of, DiscountKind::Cache(of.terms.clone()))),
            volume.as_ref().map(|of| write_taken(of, DiscountKind::Volume(of.terms.clone()))),
            commitment.as_ref().map(|of| write_taken(of, DiscountKind::Commitment(of.terms.clone()))),
        ];
        Self {
            lines: message_list::write(&quote.lines),
            discounts: discounts.into_iter().flatten().collect(),
            used_before: write_amounts(&quote.used_before),
        }
    }
}

/// Encodes a discount in a quote. Only its terms and version matter, so tenant and start are left empty.
fn write_taken<T>(taken: &HeldDiscount<T>, kind: DiscountKind) -> model::Discount {
    model::Discount {
        id: taken.id.to_wire(),
        version: taken.version,
        kind: Some((&kind).into()),
        ..Default::default()
    }
}

impl TryFrom<model::Quote> for Quote {
    type Error = DecodeError;

    fn try_from(wire: model::Quote) -> Result<Self, DecodeError> {
        let mut discounts = Discounts::default();
        for discount in wire.discounts {
            let id = text("Quote.discounts.id", &discount.id)?;
            let version = discount.version;
            let twice = match record("Quote.discounts.kind", discount.kind)? {
                DiscountKind::Cache(terms) => {
                    discounts.cache.replace(HeldDiscount { id, version, terms }).is_some()
                }
                DiscountKind::Volume(terms) => {
                    discounts.volume.replace(HeldDiscount { id, version, terms }).is_some()
                }
                DiscountKind::Commitment(terms) => {
                    discounts.commitment.replace(HeldDiscount { id, version, terms }).is_some()
                }
            };
            if twice {
                let detail = "has two of one kind".to_owned();
                return Err(DecodeError::new("Quote.discounts", Problem::Invalid { detail }));
            }
        }
        Ok(Self {
            lines: message_list::read("Quote.lines", wire.lines)?,
            discounts,
            used_before: read_amounts("Quote.used_before", &wire.used_before)?,
        })
    }
}

shared!(PriceEntry, Metering, Discount);

/// Decodes a required field of a row or a command into a box.
pub(crate) fn boxed<W, D>(what: &'static str, value: Option<W>) -> Decoded<Box<D>>
where
    D: TryFrom<W, Error = DecodeError>,
{
    record(what, value).map(Box::new)
}
