//! An upstream with a given list of tools, and the records that change how they are offered.

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Catalog, VirtualServer};
use only1mcp_domain::state::Versioned;
use serde_json::{Value, json};

use crate::scripted::text_result;
use crate::sessioned::Sessioned;
use crate::world::World;

pub fn tool(name: &str) -> Value {
    json!({"name": name, "inputSchema": {"type": "object"}})
}

/// Each tool answers with the name under which it was called.
pub async fn serve(tools: Vec<Value>) -> Sessioned {
    Sessioned::new(move |asked| match asked.message["method"].as_str()? {
        "tools/list" => Some(asked.answer(&json!({"tools": tools}))),
        "tools/call" => Some(asked.answer(&text_result(asked.message["params"]["name"].as_str()?))),
        _ => None,
    })
    .await
}

fn key(id: &str) -> (TenantId, RecordId) {
    (TenantId::new("acme").unwrap(), RecordId::new(id).unwrap())
}

impl World {
    /// Replaces lists of more than one tool by the search.
    pub fn enable_search(&self) {
        let (tenant, id) = key("catalogue");
        let value = Catalog { tools_max: 1, ..Catalog::new(tenant, id) };
        self.fake.state.lock().plain.catalogs.insert(key("catalogue"), Versioned { revision: 1, value });
    }

    /// Adds a virtual server, which offers the upstream of that id unless `change` says otherwise.
    pub fn add_server(&self, id: &str, change: impl FnOnce(&mut VirtualServer)) {
        let (tenant, record) = key(id);
        let mut value = VirtualServer::of_upstream(tenant, record);
        change(&mut value);
        self.fake.state.lock().plain.virtual_servers.insert(key(id), Versioned { revision: 1, value });
    }

    /// The real names of the admitted calls.
    pub fn admitted(&self) -> Vec<String> {
        self.fake.admitted.lock().iter().map(|call| call.item.clone()).collect()
    }
}
