//! Generates what feature level 14 adds: virtual servers, catalogs, pins, and upstreams with OAuth or OpenAPI.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AnyRecord, Catalog, ToolPin, UpstreamLogin, VirtualServer};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::gen_model::HIDDEN;
use crate::random::Gen;

const GROUP: u64 = 330;

impl Gen {
    pub fn catalog_entries(&self) -> [Entry; 2] {
        let mut g = self.separate(GROUP);
        let tools =
            g.list(|g| ObservedTool { name: g.text(), definition: g.text(), marks: g.list(Gen::text) });
        let seen = ToolObservation {
            tenant: g.tenant_id(),
            upstream: g.upstream().id,
            kind: PinKind::Tool,
            look: Look::First,
            tools,
        };
        let change = TokenChange {
            tenant: g.tenant_id(),
            principal: g.principal_id(),
            upstream: g.upstream().id,
            step: TokenStep::Released,
            revision: g.number(),
            secrets: g.option(Gen::confidential),
        };
        [Command::RecordTools(seen), Command::KeepTokens(Box::new(change))].map(|command| g.entry(command))
    }

    pub fn catalog_rows(&self) -> [RowValue; 6] {
        let mut g = self.separate(GROUP + 1);
        let oauth = OAuth {
            client_id: g.text(),
            client_secret: HIDDEN.to_owned(),
            scopes: g.list(Gen::text),
            issuer: g.text(),
            authorize_url: g.text(),
            token_url: g.text(),
            audience: g.text(),
            address: g.text(),
            ..OAuth::new(Flow::Login)
        };
        let handling = Handling { oauth: Some(Box::new(oauth)), openapi: g.text(), ..Handling::default() };
        let constraints =
            Constraints { allowed_servers: Some(g.list(Gen::record_id)), ..Constraints::default() };
        let records: [AnyRecord; 6] = [
            Upstream { handling, ..g.upstream() }.into(),
            Role { constraints, ..g.role() }.into(),
            VirtualServer {
                title: g.text(),
                description: g.text(),
                items: g.list(Gen::text),
                names: [(g.text(), g.text())].into(),
                descriptions: [(g.text(), g.text())].into(),
                tools_max: 9,
                most_used: 2,
                ..VirtualServer::of_upstream(g.tenant_id(), g.record_id())
            }
            .into(),
            Catalog {
                tenant: g.tenant_id(),
                id: g.record_id(),
                address: g.text(),
                namespace: g.text(),
                published: g.list(Gen::text),
                tools_max: 9,
                most_used: 2,
                pin_tools: g.option(Gen::flag),
                unpinned: g.list(Gen::text),
                sessions_only: g.flag(),
            }
            .into(),
            ToolPin {
                tenant: g.tenant_id(),
                id: g.record_id(),
                upstream: g.upstream().id,
                kind: PinKind::Tool,
                holds_marked: false,
                tool: g.text(),
                approved: g.text(),
                seen: g.text(),
                marks: g.list(Gen::text),
            }
            .into(),
            UpstreamLogin {
                tenant: g.tenant_id(),
                id: g.record_id(),
                principal: g.principal_id(),
                upstream: g.upstream().id,
                secrets: g.confidential(),
                claimed_at_ms: g.number(),
            }
            .into(),
        ];
        records.map(|value| RowValue::from(Versioned { revision: g.number(), value }))
    }
}
