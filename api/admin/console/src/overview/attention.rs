//! What an administrator should look at. Each check runs only if the viewer may see its subject.

use std::cmp::Reverse;

use maud::{Markup, html};
use only1mcp_client::PAGE_SIZE;
use only1mcp_design::{Empty, Icon, Tone, format, icon, icons};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_text::visible;
use rust_decimal::Decimal;
use tonic::Status;

use super::setup_gaps;
use crate::context::Context;
use crate::names::Names;
use crate::upstreams::{self, Health};

/// The most upstreams, alerts or requests that a check reads.
const ROWS_MAX: u32 = 100;
/// A check with more findings shows one line for the rest.
const NAMED_MAX: usize = 3;
const BUDGET_PERCENT_MIN: u32 = 80;
const KEY_EXPIRY_DAYS: u64 = 14;

pub(super) struct Finding {
    pub(super) tone: Tone,
    pub(super) icon: Icon,
    pub(super) title: String,
    pub(super) detail: String,
    pub(super) url: Option<String>,
}

pub(super) type Findings = Result<Vec<Finding>, Status>;

pub(super) async fn list(ctx: &Context) -> Markup {
    let checks = tokio::join!(
        upstreams(ctx),
        alerts(ctx),
        sinks(ctx),
        budgets(ctx),
        quotas(ctx),
        approvals(ctx),
        keys(ctx),
        Box::pin(setup_gaps::unpriced(ctx)),
        Box::pin(setup_gaps::silent_alerts(ctx)),
        Box::pin(setup_gaps::spared_administrator(ctx))
    );
    let checks: [Findings; 10] = checks.into();
    let mut findings = Vec::new();
    for (subject, check) in [
        "Upstreams",
        "Alerts",
        "Sinks",
        "Budgets",
        "Quotas",
        "Approvals",
        "Keys",
        "Prices",
        "Notifications",
        "Administrators",
    ]
    .into_iter()
    .zip(checks)
    {
        findings.extend(check.unwrap_or_else(|status| {
            let (title, detail) = (format!("{subject} could not be checked"), status.message().to_owned());
            vec![Finding { tone: Tone::Neutral, icon: icons::LuCircleAlert, title, detail, url: None }]
        }));
    }
    findings.sort_by_key(|finding| Reverse((finding.tone == Tone::Danger, finding.tone == Tone::Warning)));
    html! {
        @if findings.is_empty() {
            (Empty::new(icons::LuCircleCheck, "Nothing needs attention", "Failures, requests for approval and limits that are nearly reached appear here."))
        } @else {
            ul.attention tabindex="0" aria-label="Needs attention" { @for finding in &findings { li { (row(finding)) } } }
        }
    }
}

fn row(finding: &Finding) -> Markup {
    let content = html! {
        span class={ "attention-icon " (finding.tone.class()) } { (icon(finding.icon)) }
        span.attention-text { (finding.title) bdi.subtext.clamp { (finding.detail) } }
    };
    html! { @if let Some(url) = &finding.url { a href=(url) { (content) (icon(icons::LuChevronRight)) } } @else { div { (content) } } }
}

/// Replaces the findings after the first few by one that leads to their list.
fn shortened(mut findings: Vec<Finding>, has_more: bool, what: &str, url: Option<String>) -> Vec<Finding> {
    if findings.len() > NAMED_MAX + 1 {
        let rest = findings.split_off(NAMED_MAX);
        let title = format!("{}{} more {what}", rest.len(), if has_more { "+" } else { "" });
        findings.extend(rest.into_iter().next().map(|first| Finding {
            title,
            detail: String::new(),
            url,
            ..first
        }));
    }
    findings
}

async fn upstreams(ctx: &Context) -> Findings {
    if !ctx.may(&pb::upstreams_methods::LIST_UPSTREAMS) {
        return Ok(Vec::new());
    }
    let request = pb::ListUpstreamsRequest {
        tenant: ctx.tenant.clone(),
        needing_attention: true,
        page_size: ROWS_MAX,
        ..Default::default()
    };
    let page = ctx.admin.call(request).await?;
    let mut findings = Vec::new();
    for record in &page.records {
        let id = record.upstream.as_ref().map_or("", |upstream| upstream.id.as_str());
        let (health, url) = (Health::of(record), ctx.link(&upstreams::path(id), &[]));
        if let Some(detail) = health.failure() {
            let title = format!("{id}: {}", health.label().to_lowercase());
            findings.push(Finding {
                tone: health.tone(),
                icon: icons::LuServerCrash,
                title,
                detail,
                url: url.clone(),
            });
        }
        if record.pending_tools > 0 {
            let title = format!(
                "{} of {id} to review",
                format::quantity(record.pending_tools.into(), "tool change", "tool changes")
            );
            let detail = "Clients do not get a new definition until it is approved.".to_owned();
            findings.push(Finding { tone: Tone::Warning, icon: icons::LuGitCompare, title, detail, url });
        }
    }
    let url = ctx.link("upstreams", &[("attention", "true")]);
    Ok(shortened(findings, !page.next_page_token.is_empty(), "problems with upstreams", url))
}

async fn alerts(ctx: &Context) -> Findings {
    if !ctx.has(&Permission::AuditView) {
        return Ok(Vec::new());
    }
    let request = pb::ListRecordsRequest {
        tenant: ctx.tenant.clone(),
        kind: "matter".to_owned(),
        page_size: ROWS_MAX,
        ..Default::default()
    };
    let page = ctx.admin.call(request).await?;
    let url = ctx.link("alerts", &[]).or_else(|| ctx.link("audit", &[("show", "alerts")]));
    let finding = |known: pb::KnownRecord| {
        let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
        let Kind::AlertInstance(instance) = plain.kind? else { return None };
        let (title, detail) = (
            format!("Alert {} is firing", instance.alert),
            visible(&instance.title.replace("{count}", &instance.count.to_string())),
        );
        Some(Finding { tone: Tone::Danger, icon: icons::LuBell, title, detail, url: url.clone() })
    };
    let findings = page.records.into_iter().filter_map(finding).collect();
    Ok(shortened(findings, !page.next_page_token.is_empty(), "firing alerts", url))
}

async fn sinks(ctx: &Context) -> Findings {
    if !ctx.may(&pb::sinks_methods::LIST_SINKS) {
        return Ok(Vec::new());
    }
    let request = pb::ListSinksRequest { tenant: ctx.tenant.clone(), ..Default::default() };
    let sinks = ctx.admin.call(request).await?.sinks;
    let url = ctx.link("sinks", &[]);
    let failing = sinks.into_iter().filter(|sink| sink.enabled && sink.attempts > 0).map(|sink| Finding {
        tone: Tone::Danger,
        icon: icons::LuSend,
        title: format!("Sink {} cannot deliver", sink.id),
        detail: crate::advice::plain(&sink.last_error),
        url: url.clone(),
    });
    Ok(shortened(failing.collect(), false, "failing sinks", url.clone()))
}

async fn quotas(ctx: &Context) -> Findings {
    if !ctx.may(&pb::tenants_methods::GET_TENANT) {
        return Ok(Vec::new());
    }
    let request = pb::GetTenantRequest { tenant: ctx.tenant.clone(), ..Default::default() };
    let tenant = ctx.admin.call(request).await?;
    let nearly_full = tenant.capacity.into_iter().filter(|usage| usage.warning).map(|usage| {
        let (tone, state) = if usage.used >= usage.limit {
            (Tone::Danger, "reached")
        } else {
            (Tone::Warning, "nearly reached")
        };
        let title = format!(
            "Limit {state}: {}",
            crate::operations::quota_label(&usage.bound).unwrap_or(&usage.bound)
        );
        Finding { tone, icon: icons::LuGauge, title, detail: usage.summary, url: None }
    });
    Ok(shortened(nearly_full.collect(), false, "limits", None))
}

/// Returns the share of an account's limit that is posted, rounded down.
fn used_percent(account: &pb::Account) -> Decimal {
    let [posted, amount] =
        [account.posted.as_str(), account.amount()].map(|text| text.parse::<Decimal>().unwrap_or_default());
    posted.saturating_mul(Decimal::ONE_HUNDRED).checked_div(amount).unwrap_or(Decimal::ONE_HUNDRED).floor()
}

async fn budgets(ctx: &Context) -> Findings {
    if !ctx.may(&pb::budgets_methods::LIST_ACCOUNTS) {
        return Ok(Vec::new());
    }
    let request = pb::ListAccountsRequest {
        tenant: ctx.tenant.clone(),
        budget_percent_min: BUDGET_PERCENT_MIN,
        page_size: PAGE_SIZE,
        ..Default::default()
    };
    // A request examines a limited number of accounts, so the first page may be empty.
    let mut accounts = ctx.admin.list_all(request).await?;
    accounts.sort_by_key(|account| Reverse(used_percent(account)));
    let subjects = accounts.iter().take(NAMED_MAX + 1).filter_map(|account| account.name.as_ref());
    let subjects =
        subjects.map(|name| name.subject.clone()).filter(|id| PrincipalId::new(id).is_ok()).collect();
    let (names, url) = (Names::load(ctx, subjects).await, ctx.link("budgets", &[]));
    let finding = |account: &pb::Account| {
        let (name, percent) = (account.name.as_ref()?, used_percent(account));
        let amounts = [account.posted.as_str(), account.amount()];
        let amounts = match account.measure.as_str() {
            "cost" => amounts.map(only1mcp_dashboards::money_text).join(" of "),
            unit => format!("{} {unit}", amounts.map(format::count).join(" of ")),
        };
        Some(Finding {
            tone: if account.hard && percent >= Decimal::ONE_HUNDRED { Tone::Danger } else { Tone::Warning },
            icon: icons::LuWallet,
            title: format!("Budget {} is at {percent}%", name.limit.trim_start_matches("budget/")),
            detail: if name.subject.is_empty() {
                amounts
            } else {
                format!("{amounts} for {}", visible(names.text(&name.subject)))
            },
            url: url.clone(),
        })
    };
    let findings = accounts.iter().filter_map(finding).collect();
    Ok(shortened(findings, false, "budgets near their limit", url))
}

async fn approvals(ctx: &Context) -> Findings {
    if ctx.caller.tenant != ctx.tenant && !ctx.has(&Permission::GlobalRead) {
        return Ok(Vec::new());
    }
    let request = pb::ListApprovalsRequest {
        tenant: ctx.tenant.clone(),
        status: "waiting".to_owned(),
        page_size: ROWS_MAX,
        ..Default::default()
    };
    let page = ctx.admin.call(request.clone()).await?;
    let oldest_ms = page.approvals.iter().map(|approval| approval.asked_at_ms).min();
    let finding = oldest_ms.map(|oldest_ms| Finding {
        tone: Tone::Info,
        icon: icons::LuInbox,
        title: format!("{} for approval", format::quantity(page.total, "request waits", "requests wait")),
        // The oldest may be on a later page.
        detail: format!(
            "The oldest has waited {}{}.",
            if page.next_page_token.is_empty() { "" } else { "at least " },
            format::duration(ctx.now_ms.saturating_sub(oldest_ms))
        ),
        url: ctx.link("approvals", &[]),
    });
    Ok(Vec::from_iter(finding))
}

async fn keys(ctx: &Context) -> Findings {
    if !ctx.may(&pb::principals_methods::LIST_KEYS) {
        return Ok(Vec::new());
    }
    let request = pb::ListKeysRequest {
        tenant: ctx.tenant.clone(),
        statuses: vec!["active".to_owned()],
        logins: Some(false),
        expires_before_ms: ctx.now_ms + KEY_EXPIRY_DAYS * DAY_MS,
        page_size: PAGE_SIZE,
        ..Default::default()
    };
    // A request examines a limited number of keys, including logins and those of other tenants.
    let records = ctx.admin.list_all(request).await?;
    let keys = records.iter().filter_map(|record| record.key.as_ref()).filter(|key| key.run_as.is_none());
    let expiries: Vec<u64> = keys.filter_map(|key| key.expires_at_ms).collect();
    let finding = expiries.iter().min().map(|first_ms| Finding {
        tone: Tone::Info,
        icon: icons::LuKeyRound,
        title: format!(
            "{} within {KEY_EXPIRY_DAYS} days",
            format::quantity(expiries.len() as u64, "API key expires", "API keys expire")
        ),
        detail: format!("The next expiry is in {}.", format::duration(first_ms.saturating_sub(ctx.now_ms))),
        url: ctx.link("keys", &[]),
    });
    Ok(Vec::from_iter(finding))
}
