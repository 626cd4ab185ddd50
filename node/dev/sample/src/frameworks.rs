//! The company's compliance frameworks, each with one report as a saved query.

use std::collections::BTreeMap;

use anyhow::Result;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Dashboard, Framework, Widget, WidgetType};

use crate::defaults;

/// The framework, the id of its report, and the SQL.
const REPORTS: [(&str, &str, &str); 3] = [
    (
        "soc2",
        "unused_roles",
        "SELECT user_id, role\nFROM user_access_summary\nWHERE period = 'last_90_days' AND calls = 0",
    ),
    (
        "hipaa",
        "phi_callers",
        "SELECT actor_id, resource_id, count(*) AS calls\nFROM audit_log\n\
         WHERE resource_type = 'phi_data' AND action = 'AccessGranted'\nGROUP BY 1, 2",
    ),
    (
        "gdpr",
        "data_access",
        "SELECT * FROM audit_log\nWHERE actor_id = $user_id\nAND action IN ('DataAccess', 'DataExport')\n",
    ),
];

pub fn queries(tenant: &TenantId) -> Result<Vec<Command>> {
    let mut commands = Vec::new();
    for (_, id, query) in REPORTS {
        let widget = Widget {
            id: Dashboard::QUERY_WIDGET.to_owned(),
            r#type: WidgetType::Table.name().to_owned(),
            title: String::new(),
            query: query.to_owned(),
        };
        commands.push(defaults::put(Dashboard {
            tenant: tenant.clone(),
            id: RecordId::new(id)?,
            title: String::new(),
            params: BTreeMap::new(),
            widgets: vec![widget],
        }));
    }
    Ok(commands)
}

/// Returns the commands that create the frameworks. They refer to [`queries`].
pub fn records(tenant: &TenantId) -> Result<Vec<Command>> {
    let mut commands = Vec::new();
    for (id, report, _) in REPORTS {
        commands.push(defaults::put(Framework {
            queries: vec![report.to_owned()],
            reporting_frequency: "quarterly".to_owned(),
            auditor: "Sample auditor".to_owned(),
            ..Framework::new(tenant.clone(), RecordId::new(id)?)
        }));
    }
    Ok(commands)
}
