//! An imported price as the admin API takes it.

use only1mcp_domain::price::{PriceEntry, PriceLine, PriceSubject, PriceVariant};
use only1mcp_proto::admin as pb;
use pb::price::Subject;

/// Returns the entry as a price of `tenant`, which by default applies from now on.
pub fn to_message(entry: &PriceEntry, tenant: &str, valid_from_ms: Option<u64>) -> pb::Price {
    let subject = match &entry.subject {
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
        tenant: tenant.to_owned(),
        id: entry.id.to_string(),
        subject: Some(subject),
        currency: entry.currency.to_string(),
        valid_from_ms,
        lines: entry.lines.iter().map(line).collect(),
        variants: entry.variants.iter().map(variant).collect(),
        context_tokens: entry.token_limits.context,
        output_tokens_max: entry.token_limits.output,
        free: entry.free.iter().map(|meter| meter.code().to_owned()).collect(),
        version: 0,
    }
}
