//! Connects policy analysis to the ports of this node.

use std::sync::Arc;

use only1mcp_analysis::NodePort;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{Principal, Upstream};
use only1mcp_domain::state::State;
use only1mcp_domain::time::Zones;
use only1mcp_enforcer::Preview;

use crate::core::Core;
use crate::outlook;
use crate::ports::{PersonalPort, SchemaGap, View};
use crate::subjects::open_principal;

impl NodePort for Core {
    fn zones(&self) -> &dyn Zones {
        &*self.ports.zones
    }

    fn personal(&self) -> &dyn PersonalPort {
        &*self.ports.personal
    }

    fn preview(&self, view: &View) -> Preview {
        outlook::preview(self, view)
    }

    fn preview_of_records(&self, view: &View) -> Preview {
        outlook::preview_of_records(self, view)
    }

    fn known_tools(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Arc<[String]>> {
        self.ports.host.known_tools(tenant, upstream)
    }

    fn schema_gaps(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Vec<SchemaGap>> {
        self.ports.host.schema_gaps(tenant, upstream)
    }

    fn decrypted_upstream(&self, state: &State, upstream: &Upstream) -> Option<Upstream> {
        self.upstream_with_values(state, upstream)
    }

    fn attribute(&self, state: &State, principal: &Principal, name: &str) -> Option<String> {
        open_principal(self, state, principal).attributes.remove(name)
    }
}
