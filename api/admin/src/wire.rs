//! Conversions between API messages and domain records that `only1mcp-proto` lacks.

use std::fmt::Display;
use std::ops::Bound;

use only1mcp_analysis::conditions_of;
use only1mcp_apply::since_level;
use only1mcp_domain::ids::{
    ApiKeyId, BudgetId, DiscountId, GrantId, IdError, MeteringId, PriceId, PrincipalId, ProjectId, RecordId,
    RoleId, RuleId, TenantId, UpstreamId, WebhookId,
};
use only1mcp_domain::model::{AnyRecord, Constraints, FlowLabels, SealMode};
use only1mcp_domain::time::Zones;
use only1mcp_proto::model as m;

use crate::error::AdminError;
use crate::patterns;
use crate::ports::View;

/// Keeps from the log what nodes of the previous release do not know, until the upgrade is finished.
pub(crate) fn check_level(field: &str, level: u32, view: &View) -> Result<(), AdminError> {
    if view.state.feature_level() >= level {
        return Ok(());
    }
    let problem = format!(
        "needs feature level {level}: once every node has this version, run `ctl cluster upgrade finish`"
    );
    Err(AdminError::invalid(field, problem))
}

/// Reads the labels of the content that a caller is assumed to have read.
pub(crate) fn exposure(field: &str, names: &[String]) -> Result<FlowLabels, AdminError> {
    let labels = FlowLabels::parse(names).ok().filter(|labels| FlowLabels::SOURCES.includes(*labels));
    labels.ok_or_else(|| AdminError::invalid(field, "has an entry that is neither untrusted nor private"))
}

/// An identifier that is parsed from text.
pub(crate) trait TextId: Sized {
    fn parse(text: &str) -> Result<Self, IdError>;
}

macro_rules! text_ids {
    ($($id:ident)*) => {$(
        impl TextId for $id {
            fn parse(text: &str) -> Result<Self, IdError> {
                Self::new(text)
            }
        }
    )*};
}

text_ids! {
    ApiKeyId BudgetId DiscountId GrantId MeteringId PriceId PrincipalId ProjectId RecordId RoleId RuleId TenantId UpstreamId WebhookId
}

pub(crate) fn id<T: TextId>(field: &str, text: &str) -> Result<T, AdminError> {
    T::parse(text).map_err(|error| AdminError::invalid(field, error))
}

pub(crate) fn optional_id<T: TextId>(field: &str, text: &str) -> Result<Option<T>, AdminError> {
    if text.is_empty() { Ok(None) } else { id(field, text).map(Some) }
}

/// Parses a list of identifiers.
pub(crate) fn ids<T: TextId>(field: &str, texts: &[String]) -> Result<Vec<T>, AdminError> {
    texts.iter().map(|text| id(field, text)).collect()
}

/// Returns the bound at which a tenant's part of a table begins, or continues after the id `after`. No id is less than
/// `0`, because ids are not empty and begin with a letter or digit.
pub(crate) fn start<T: TextId>(
    tenant: &TenantId,
    after: Option<&str>,
) -> Result<Bound<(TenantId, T)>, AdminError> {
    match after {
        None => Ok(Bound::Included((tenant.clone(), id("page_token", "0")?))),
        Some(after) => {
            let after = T::parse(after).map_err(|_| AdminError::PageTokenInvalid)?;
            Ok(Bound::Excluded((tenant.clone(), after)))
        }
    }
}

/// Converts a message to its domain record.
/// Errors: `Invalid` with the field and the problem.
pub(crate) fn record<M, T>(field: &str, message: Option<M>) -> Result<T, AdminError>
where
    T: TryFrom<M>,
    T::Error: Display,
{
    let message = message.ok_or_else(|| AdminError::invalid(field, "is missing"))?;
    T::try_from(message).map_err(|error| AdminError::invalid(field, error))
}

pub(crate) fn seal_mode(mode: SealMode) -> i32 {
    m::SealMode::from(mode).into()
}

/// Checks that all nodes know all fields of the record, and that its regular expressions compile.
pub(crate) fn check_record(record: &AnyRecord, view: &View) -> Result<(), AdminError> {
    check_level(&record.name().kind, since_level(record), view)?;
    conditions_of(record).map_or(Ok(()), patterns::check_conditions)
}

/// Checks that the regular expressions compile, and that the time zone exists. The proposer does this, because `apply` has
/// no zone tables: they differ between hosts and over time.
pub(crate) fn check_constraints(
    field: &str,
    constraints: &Constraints,
    view: &View,
    zones: &dyn Zones,
) -> Result<(), AdminError> {
    if let Some(calls) = &constraints.calls {
        patterns::check_conditions(calls)?;
    }
    let Some(window) = &constraints.time_window else { return Ok(()) };
    if zones.local(&window.zone, view.now).is_some() {
        return Ok(());
    }
    Err(AdminError::invalid(
        format!("{field}.time_window.zone"),
        format!("{:?} is not a known time zone", window.zone),
    ))
}
