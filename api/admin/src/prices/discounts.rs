//! Discounts: put, get, delete.

use std::sync::Arc;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{DiscountId, TenantId};
use only1mcp_domain::limits::TIERS_MAX;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::price::{
    CacheDiscount, CommitmentDiscount, Discount, DiscountKind, PriceSubject, Validity, VolumeDiscount,
    VolumeTier,
};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::discount::Kind;

use super::{history, values};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::records::get_handler;
use crate::wire;

/// Builds the discount that a request describes. The caller sets `valid_from`.
pub(crate) fn from_wire(call: &AdminCall, message: Option<pb::Discount>) -> Result<Discount, AdminError> {
    let message = message.ok_or_else(|| AdminError::invalid("discount", "is missing"))?;
    let kind = match message.kind {
        None => return Err(AdminError::invalid("discount.kind", "is missing")),
        Some(Kind::Cache(cache)) => DiscountKind::Cache(CacheDiscount {
            share_above: values::exact("discount.cache.share_above", &cache.share_above)?,
            factor: values::exact("discount.cache.factor", &cache.factor)?,
        }),
        Some(Kind::Volume(pb::VolumeDiscount { tiers })) => {
            const FIELD: &str = "discount.volume.tiers";
            values::check_length(FIELD, &tiers, TIERS_MAX)?;
            let tiers = tiers.iter().enumerate().map(|(n, tier)| {
                let factor = values::exact(&format!("{FIELD}[{n}].factor"), &tier.factor)?;
                Ok(VolumeTier { from: tier.from, factor })
            });
            DiscountKind::Volume(VolumeDiscount { tiers: tiers.collect::<Result<_, AdminError>>()? })
        }
        Some(Kind::Commitment(pb::CommitmentDiscount { factor })) => {
            let factor = values::exact("discount.commitment.factor", &factor)?;
            DiscountKind::Commitment(CommitmentDiscount { factor })
        }
    };
    Ok(Discount {
        id: wire::id("discount.id", &message.id)?,
        tenant: wire::id("discount.tenant", &values::tenant(call, message.tenant))?,
        kind,
        valid_from: TimestampMs::default(),
        validity: Validity { until: message.valid_until_ms.map(TimestampMs), is_dated: None },
        provider: message.provider,
        version: 0,
    })
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutDiscountRequest,
) -> Result<pb::PutDiscountResponse, AdminError> {
    let discount = Arc::new(from_wire(call, message.discount.clone())?);
    let given = message.discount.as_ref().map(|one| (one.valid_from_ms, one.version)).unwrap_or_default();
    let (view, tenant) = (core.ports.cluster.view(), discount.tenant.clone());
    let valid_from = history::chosen_start(&discount, given, &view)?;
    let mut warnings = history::later_versions::<Arc<Discount>>(
        &view,
        &tenant,
        discount.id.as_str(),
        (valid_from, discount.validity.until),
    );
    if !discount.provider.is_empty() && !is_known(&view.state, &tenant, &discount.provider) {
        warnings.push(format!(
            "no price, metering or upstream has the provider {}, so no call gets this discount yet",
            discount.provider
        ));
    }
    let write = core.write(call, &message, tenant, |draft, view| {
        let valid_from = history::chosen_start(&discount, given, view)?;
        let discount = Box::new(Arc::unwrap_or_clone(history::starting(discount, valid_from, view)));
        Ok(Command::Record(RecordCommand::PutDiscount { discount, if_revision: draft.if_revision }))
    });
    Ok(pb::PutDiscountResponse { result: values::warn(write.await?, warnings) })
}

/// Whether cost records can name the provider. Those of a model provider name it as its prices do, not by its id.
fn is_known(state: &State, tenant: &TenantId, name: &str) -> bool {
    [tenant, &TenantId::system()].into_iter().any(|owner| {
        of_tenant(&state.prices, owner)
            .any(|price| matches!(&price.subject, PriceSubject::Model { provider, .. } if provider == name))
            || of_tenant(&state.meterings, owner)
                .any(|metering| metering.models().any(|(provider, _)| provider == name))
            || of_tenant(&state.upstreams, owner)
                .any(|upstream| upstream.id.as_str() == name && !upstream.is_model_provider())
    })
}

pub(crate) fn to_wire(record: &Versioned<Arc<Discount>>) -> pb::DiscountRecord {
    let discount = &record.value;
    let kind = match &discount.kind {
        DiscountKind::Cache(CacheDiscount { share_above, factor }) => Kind::Cache(pb::CacheDiscount {
            share_above: share_above.to_string(),
            factor: factor.to_string(),
        }),
        DiscountKind::Volume(VolumeDiscount { tiers }) => {
            let tiers = tiers.iter();
            let tiers = tiers.map(|tier| pb::VolumeTier { from: tier.from, factor: tier.factor.to_string() });
            Kind::Volume(pb::VolumeDiscount { tiers: tiers.collect() })
        }
        DiscountKind::Commitment(CommitmentDiscount { factor }) => {
            Kind::Commitment(pb::CommitmentDiscount { factor: factor.to_string() })
        }
    };
    let message = pb::Discount {
        tenant: discount.tenant.to_string(),
        id: discount.id.to_string(),
        kind: Some(kind),
        valid_from_ms: Some(discount.valid_from.0),
        version: discount.version,
        valid_until_ms: discount.validity.until.map(|until| until.0),
        provider: discount.provider.clone(),
    };
    pb::DiscountRecord { discount: Some(message), revision: record.revision, ..Default::default() }
}

get_handler! { get(GetDiscountRequest) -> GetDiscountResponse, discount in discounts, |_, record| to_wire(record) }

pub(crate) async fn delete(
    core: &Core,
    call: &AdminCall,
    message: pb::DeleteDiscountRequest,
) -> Result<pb::DeleteDiscountResponse, AdminError> {
    let (tenant, discount): (_, DiscountId) =
        (call.tenant(&message.tenant)?, wire::id("discount", &message.discount)?);
    let warning =
        history::left_version::<Arc<Discount>>(&core.ports.cluster.view(), &tenant, discount.as_str());
    let write = core.write(call, &message, tenant.clone(), |_, _| {
        Ok(Command::Record(RecordCommand::DeleteDiscount { tenant, discount }))
    });
    Ok(pb::DeleteDiscountResponse { result: values::warn(write.await?, warning) })
}
