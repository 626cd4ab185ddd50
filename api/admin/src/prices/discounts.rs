//! Discounts: put, get, list, delete.

use std::sync::Arc;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::TIERS_MAX;
use only1mcp_domain::price::{
    CacheDiscount, CommitmentDiscount, Discount, DiscountKind, VolumeDiscount, VolumeTier,
};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::discount::Kind;

use super::values;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::records::{delete_handler, get_handler, list_handler};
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
        version: 0,
    })
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutDiscountRequest,
) -> Result<pb::PutDiscountResponse, AdminError> {
    let mut discount = from_wire(call, message.discount.clone())?;
    let valid_from = message.discount.as_ref().and_then(|discount| discount.valid_from_ms);
    let write = core.write(call, &message, discount.tenant.clone(), |draft, _| {
        discount.valid_from = values::valid_from(valid_from, draft);
        Ok(Command::Record(RecordCommand::PutDiscount {
            discount: Box::new(discount),
            if_revision: draft.if_revision,
        }))
    });
    Ok(pb::PutDiscountResponse { result: write.await? })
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
    };
    pb::DiscountRecord { discount: Some(message), revision: record.revision }
}

get_handler! { get(GetDiscountRequest) -> GetDiscountResponse, discount in discounts, |_, record| to_wire(record) }

list_handler! { list(ListDiscountsRequest) -> ListDiscountsResponse, discounts, |_, record| to_wire(record) }

delete_handler! { delete(DeleteDiscountRequest) -> DeleteDiscountResponse, DeleteDiscount { discount } }
