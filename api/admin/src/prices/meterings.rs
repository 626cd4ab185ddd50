//! Meterings, which define how usage is measured: put, get, list, delete.

use std::sync::Arc;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::POINTERS_MAX;
use only1mcp_domain::model::Glob;
use only1mcp_domain::price::{Amounts, Meter, Metering, UsageSource};
use only1mcp_domain::state::Versioned;
use only1mcp_proto::admin as pb;
use pb::meter_source::Source;

use super::values;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::records::{delete_handler, get_handler, list_handler};
use crate::wire;

/// Builds the metering that a request describes.
pub(crate) fn from_wire(call: &AdminCall, message: Option<pb::Metering>) -> Result<Metering, AdminError> {
    let message = message.ok_or_else(|| AdminError::invalid("metering", "is missing"))?;
    values::check_length("metering.usage", &message.usage, Meter::ALL.len())?;
    values::check_length("metering.bounds", &message.bounds, Meter::ALL.len())?;
    let tools = Glob::new(&message.tools).map_err(|error| AdminError::invalid("metering.tools", error))?;
    let usage = message.usage.iter().enumerate().map(|(n, usage)| source_from_wire(n, usage));
    let mut bounds = Amounts::default();
    for (n, bound) in message.bounds.iter().enumerate() {
        let field = format!("metering.bounds[{n}].meter");
        let meter = values::meter(&field, &bound.meter)?;
        if bounds.get(meter).is_some() {
            return Err(AdminError::invalid(field, format!("names {meter} twice")));
        }
        bounds.set(meter, bound.units);
    }
    Ok(Metering {
        id: wire::id("metering.id", &message.id)?,
        tenant: wire::id("metering.tenant", &values::tenant(call, message.tenant))?,
        tools,
        provider: message.provider,
        model: message.model,
        other_models: message.other_models.into_iter().map(|name| (name.provider, name.model)).collect(),
        model_pointer: message.model_pointer,
        total_pointer: message.total_pointer,
        usage: usage.collect::<Result<_, _>>()?,
        bounds,
        tags: message.tags,
    })
}

fn source_from_wire(position: usize, usage: &pb::MeterSource) -> Result<(Meter, UsageSource), AdminError> {
    let path = |field: &str| format!("metering.usage[{position}].{field}");
    let meter = values::meter(&path("meter"), &usage.meter)?;
    let source = match &usage.source {
        Some(Source::Pointer(pointer)) => UsageSource::Pointer(pointer.clone()),
        Some(Source::Difference(pb::PointerDifference { of, minus })) => {
            values::check_length(&path("minus"), minus, POINTERS_MAX)?;
            UsageSource::Difference { of: of.clone(), minus: minus.clone() }
        }
        Some(Source::Counted(true)) => UsageSource::Counted,
        Some(Source::Counted(false)) | None => return Err(AdminError::invalid(path("source"), "is missing")),
    };
    Ok((meter, source))
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutMeteringRequest,
) -> Result<pb::PutMeteringResponse, AdminError> {
    let metering = from_wire(call, message.metering.clone())?;
    let write = core.write(call, &message, metering.tenant.clone(), |draft, _| {
        Ok(Command::Record(RecordCommand::PutMetering {
            metering: Box::new(metering),
            if_revision: draft.if_revision,
        }))
    });
    Ok(pb::PutMeteringResponse { result: write.await? })
}

pub(crate) fn to_wire(record: &Versioned<Arc<Metering>>) -> pb::MeteringRecord {
    let metering = &record.value;
    let usage = metering.usage.iter().map(|(meter, source)| pb::MeterSource {
        meter: meter.code().to_owned(),
        source: Some(match source {
            UsageSource::Pointer(pointer) => Source::Pointer(pointer.clone()),
            UsageSource::Difference { of, minus } => {
                Source::Difference(pb::PointerDifference { of: of.clone(), minus: minus.clone() })
            }
            UsageSource::Counted => Source::Counted(true),
        }),
    });
    let bounds = metering.bounds.iter();
    let bounds = bounds.map(|(meter, units)| pb::MeterUnits { meter: meter.code().to_owned(), units });
    let message = pb::Metering {
        tenant: metering.tenant.to_string(),
        id: metering.id.to_string(),
        tools: metering.tools.as_str().to_owned(),
        provider: metering.provider.clone(),
        model: metering.model.clone(),
        other_models: metering
            .other_models
            .iter()
            .cloned()
            .map(|(provider, model)| pb::ModelName { provider, model })
            .collect(),
        model_pointer: metering.model_pointer.clone(),
        total_pointer: metering.total_pointer.clone(),
        usage: usage.collect(),
        bounds: bounds.collect(),
        tags: metering.tags.clone(),
    };
    pb::MeteringRecord { metering: Some(message), revision: record.revision }
}

get_handler! { get(GetMeteringRequest) -> GetMeteringResponse, metering in meterings, |_, record| to_wire(record) }

list_handler! { list(ListMeteringsRequest) -> ListMeteringsResponse, meterings, |_, record| to_wire(record) }

delete_handler! { delete(DeleteMeteringRequest) -> DeleteMeteringResponse, DeleteMetering { metering } }
