//! The purposes in the company's record of processing. Some upstreams have none, so that the record shows a gap.

use anyhow::Result;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::ProcessingActivity;

use crate::defaults;

fn texts(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

pub fn records(tenant: &TenantId) -> Result<Vec<Command>> {
    let staff = ProcessingActivity {
        legal_basis: "Legitimate interest, article 6(1)(f)".to_owned(),
        controller: "Sample company".to_owned(),
        contact: "privacy@example.com".to_owned(),
        gateway: true,
        data_subjects: texts(&["employees"]),
        data_categories: texts(&["account data", "usage data"]),
        recipients: texts(&["none"]),
        transfers: "none".to_owned(),
        ..ProcessingActivity::new(
            tenant.clone(),
            RecordId::new("tool-access")?,
            "sample data: secure the use of AI tools, and allocate its cost",
        )
    };
    let sales = ProcessingActivity {
        id: RecordId::new("sales")?,
        purpose: "sample data: look after customer accounts".to_owned(),
        legal_basis: "Contract, article 6(1)(b)".to_owned(),
        gateway: false,
        upstreams: texts(&["crm", "warehouse"]),
        data_subjects: texts(&["customers"]),
        data_categories: texts(&["contact details", "orders"]),
        recipients: texts(&["the provider of the clients' model"]),
        retention: "Three years after the contract ends".to_owned(),
        ..staff.clone()
    };
    Ok(vec![defaults::put(staff), defaults::put(sales)])
}
