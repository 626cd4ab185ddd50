//! Reads a tenant's identity providers.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::presets::Product;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::params::segment;
use crate::task;

pub(crate) fn may_read(ctx: &Context) -> bool {
    ctx.kinds.iter().any(|kind| kind.name == "provider" && kind.may_read)
}

pub(super) fn of_record(record: &pb::Record) -> Option<m::Provider> {
    match &record.kind {
        Some(pb::record::Kind::Plain(m::PlainRecord {
            kind: Some(m::plain_record::Kind::Provider(provider)),
        })) => Some(m::Provider::clone(provider)),
        _ => None,
    }
}

pub(crate) fn record(provider: m::Provider) -> pb::record::Kind {
    task::plain(m::plain_record::Kind::Provider(Box::new(provider)))
}

/// Returns all providers with their revisions, which fit on one page; none if the caller may not read them.
pub(crate) async fn providers(ctx: &Context) -> Result<Vec<(m::Provider, u64)>, ConsoleError> {
    if !may_read(ctx) {
        return Ok(Vec::new());
    }
    let request = pb::ListRecordsRequest {
        kind: "provider".to_owned(),
        tenant: ctx.tenant.clone(),
        ..Default::default()
    };
    let records = ctx.admin.call(request).await?.records;
    Ok(records
        .iter()
        .filter_map(|known| Some((of_record(known.record.as_ref()?)?, known.revision)))
        .collect())
}

/// Returns the provider in the path.
pub(super) async fn load(ctx: &Context) -> Result<(m::Provider, u64), ConsoleError> {
    let all = providers(ctx).await?;
    all.into_iter().find(|(provider, _)| provider.id == ctx.params.get("id")).ok_or(ConsoleError::NotFound)
}

/// Whether people log in there with a company account.
pub(crate) fn is_single_sign_on(provider: &m::Provider) -> bool {
    !["password", "tokens"].contains(&provider.r#type.as_str())
}

pub(crate) fn title(provider: &m::Provider) -> String {
    visible(match provider.title.as_str() {
        "" if provider.r#type == "password" => "Password login",
        "" => &provider.id,
        title => title,
    })
}

pub(super) fn product(provider: &m::Provider) -> &'static Product {
    Product::find(if provider.preset.is_empty() || provider.r#type == "saml" {
        &provider.r#type
    } else {
        &provider.preset
    })
}

pub(super) fn type_name(provider: &m::Provider) -> &'static str {
    match provider.r#type.as_str() {
        "password" => "Passwords and passkeys",
        "tokens" => "Access tokens",
        "ldap" => "LDAP",
        "oauth2" => "OAuth 2",
        _ => product(provider).name,
    }
}

pub(super) fn path(id: &str) -> String {
    format!("sso/{}", segment(id))
}
