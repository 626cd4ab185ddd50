//! Findings for "Needs attention" about configuration that is valid but incomplete.

use only1mcp_design::{Tone, format, icons};
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_text::visible;

use super::attention::{Finding, Findings};
use crate::context::Context;
use crate::security::alerts_of;

/// Returns the first few of `total` names.
fn some_of<'a>(names: impl Iterator<Item = &'a String>, total: u64) -> String {
    let named: Vec<String> = names.take(3).map(|name| visible(name)).collect();
    match total.saturating_sub(named.len() as u64) {
        0 => named.join(", "),
        rest => format!("{} and {} more", named.join(", "), format::count(rest)),
    }
}

pub(super) async fn unpriced(ctx: &Context) -> Findings {
    if !ctx.may(&pb::decisions_methods::LIST_UNPRICED_ITEMS) {
        return Ok(Vec::new());
    }
    let request = pb::ListUnpricedItemsRequest { tenant: ctx.tenant.clone(), ..Default::default() };
    let found = ctx.admin.call(request).await?;
    let mut findings = Vec::new();
    for (is_model, total, [one, many]) in
        [(false, found.tools, ["tool is", "tools are"]), (true, found.models, ["model is", "models are"])]
    {
        let items = || found.items.iter().filter(move |item| item.model == is_model);
        let outlooks = || items().filter_map(|item| item.outlook.as_ref());
        let is_for_all = outlooks().all(|one| one.status() == pb::outlook::Status::Refused);
        let lacks_price = outlooks().all(|one| one.reason == "no_price");
        let status = if is_for_all && lacks_price { "no_price" } else { "" };
        findings.extend((total > 0).then(|| Finding {
            tone: Tone::Danger,
            icon: icons::LuWallet,
            title: format!(
                "{} stopped{}: no price{}",
                format::quantity(total, one, many),
                if is_for_all { "" } else { " for some callers" },
                if lacks_price { "" } else { " or usage bound" }
            ),
            detail: format!("A hard limit refuses {}.", some_of(items().map(|item| &item.name), total)),
            url: ctx.link("tools", &[("kind", if is_model { "model" } else { "tool" }), ("status", status)]),
        }));
    }
    let unlisted = &found.upstreams_not_listed;
    findings.extend((!unlisted.is_empty()).then(|| Finding {
        tone: Tone::Warning,
        icon: icons::LuWallet,
        title: "Some tools may have no price".to_owned(),
        detail: format!(
            "A hard limit covers {}, whose tools could not be listed.",
            some_of(unlisted.iter(), unlisted.len() as u64)
        ),
        url: ctx.link("tools", &[]),
    }));
    if ctx.may(&pb::prices_methods::LIST_PRICES) {
        let request =
            pb::ListPricesRequest { tenant: ctx.tenant.clone(), page_size: 1, ..Default::default() };
        findings.extend(ctx.admin.call(request).await?.warnings.iter().map(|warning| Finding {
            tone: Tone::Warning,
            icon: icons::LuTag,
            title: "Prices are not being refreshed".to_owned(),
            detail: crate::text::as_sentence(&visible(warning)),
            url: ctx.link("prices", &[]),
        }));
    }
    Ok(findings)
}

/// Finds a last administrator whom the identity provider no longer confirms.
pub(super) async fn spared_administrator(ctx: &Context) -> Findings {
    if !ctx.has(&Permission::GlobalRead) {
        return Ok(Vec::new());
    }
    let (tenant, spared) = (ctx.tenant.clone(), "spared");
    let request = pb::ListRecordsRequest {
        tenant,
        kind: "lease".to_owned(),
        search: spared.to_owned(),
        ..Default::default()
    };
    let records = match ctx.admin.list_all(request).await {
        // Below its feature level, the kind is unknown.
        Err(status) if status.code() == tonic::Code::InvalidArgument => Vec::new(),
        records => records?,
    };
    let finding = |known: pb::KnownRecord| {
        let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
        let Kind::Lease(lease) = plain.kind? else { return None };
        (lease.state == spared).then(|| Finding {
            tone: Tone::Danger,
            icon: icons::LuCircleAlert,
            title: format!("{} does not confirm the last administrator", visible(&lease.provider)),
            detail: "They keep their access until they log in or you appoint another.".to_owned(),
            url: ctx.link(&format!("people/{}", crate::params::segment(&lease.principal)), &[]),
        })
    };
    Ok(records.into_iter().filter_map(finding).collect())
}

/// Finds the enabled alerts without an enabled sink.
pub(super) async fn silent_alerts(ctx: &Context) -> Findings {
    if !ctx.may(&pb::sinks_methods::LIST_SINKS) {
        return Ok(Vec::new());
    }
    let mut alerts = alerts_of(&ctx.admin, &ctx.tenant).await?;
    let request = pb::ListSinksRequest { tenant: ctx.tenant.clone(), ..Default::default() };
    let sinks = ctx.admin.call(request).await?.sinks;
    alerts.retain(|alert| {
        alert.enabled && !sinks.iter().any(|sink| sink.enabled && alert.sinks.contains(&sink.id))
    });
    let total = alerts.len() as u64;
    Ok(Vec::from_iter((total > 0).then(|| Finding {
        tone: Tone::Warning,
        icon: icons::LuBell,
        title: format!("{} nobody", format::quantity(total, "alert notifies", "alerts notify")),
        detail: format!("Choose a sink for {}.", some_of(alerts.iter().map(|alert| &alert.id), total)),
        url: ctx.link("notify", &[]).or_else(|| ctx.link("alerts", &[])),
    })))
}
