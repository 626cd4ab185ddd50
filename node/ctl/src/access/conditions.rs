//! Arguments for the conditions of roles, grants and tenants, and how conditions are printed.

use clap::Args;
use only1mcp_files::values::{window, window_text};
use only1mcp_proto::model as m;
use serde_json::{Map, Value, json};

use super::call_conditions::{self, CallArgs};
use crate::parse;

#[derive(Args, Debug, Clone)]
#[command(next_help_heading = "Conditions")]
pub(crate) struct ConditionArgs {
    /// Only at these times, such as "Europe/Berlin Mon-Fri 09:00-17:00".
    #[arg(long, value_parser = window)]
    time_window: Option<m::TimeWindow>,
    /// Only from this network, such as 10.0.0.0/8. May be repeated.
    #[arg(long, value_name = "CIDR")]
    ip_allow: Vec<String>,
    /// Only with a second factor.
    #[arg(long)]
    mfa_required: bool,
    /// Only for this project. May be repeated.
    #[arg(long, value_name = "PROJECT")]
    allow_project: Vec<String>,
    /// Only through this virtual server. May be repeated.
    #[arg(long, value_name = "SERVER")]
    allow_server: Vec<String>,
    /// The maximum calls per hour: for each principal of a role or grant, or for a tenant in total.
    #[arg(long, value_name = "N")]
    max_requests_per_hour: Option<u32>,
    /// The maximum cost per day, at the prices of `ctl price`: for each principal of a role or grant, or for a tenant
    /// in total. A call without a known price or bound is refused.
    #[arg(long, value_name = "USD", value_parser = parse::usd)]
    cost_limit_daily_usd: Option<i128>,
    #[command(flatten)]
    calls: CallArgs,
}

impl ConditionArgs {
    pub(crate) fn any(&self) -> bool {
        self.message() != m::Constraints::default()
    }

    pub(crate) fn message(&self) -> m::Constraints {
        let list = |items: &Vec<String>| (!items.is_empty()).then(|| m::TextList { items: items.clone() });
        m::Constraints {
            time_window: self.time_window.clone(),
            ip_allowlist: list(&self.ip_allow),
            mfa_required: self.mfa_required,
            allowed_projects: list(&self.allow_project),
            allowed_servers: list(&self.allow_server),
            max_requests_per_hour: self.max_requests_per_hour,
            cost_limit_daily_pico_usd: self
                .cost_limit_daily_usd
                .map(|pico| pico.to_be_bytes().to_vec().into()),
            calls: self.calls.message(),
        }
    }
}

/// Returns the conditions that are set, by name.
pub(crate) fn to_json(constraints: Option<&m::Constraints>) -> Value {
    let mut out = Map::new();
    let Some(constraints) = constraints else { return Value::Object(out) };
    let mut put = |name: &str, value: Value| out.insert(name.to_owned(), value);
    if let Some(window) = &constraints.time_window {
        put("time_window", json!(window_text(window)));
    }
    if let Some(networks) = &constraints.ip_allowlist {
        put("ip_allowlist", json!(networks.items));
    }
    if constraints.mfa_required {
        put("mfa_required", json!(true));
    }
    if let Some(projects) = &constraints.allowed_projects {
        put("allowed_projects", json!(projects.items));
    }
    if let Some(servers) = &constraints.allowed_servers {
        put("allowed_servers", json!(servers.items));
    }
    if constraints.calls.is_some() {
        put("calls", call_conditions::to_json(constraints.calls.as_deref()));
    }
    if let Some(max) = constraints.max_requests_per_hour {
        put("max_requests_per_hour", json!(max));
    }
    if let Some(bytes) = &constraints.cost_limit_daily_pico_usd {
        let amount = <[u8; 16]>::try_from(bytes.as_ref()).map(i128::from_be_bytes);
        put("cost_limit_daily_usd", json!(amount.map(parse::usd_text).unwrap_or_default()));
    }
    Value::Object(out)
}
