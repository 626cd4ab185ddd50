//! Generates what feature level 18 adds: conditions on paths and hosts, headers of the caller, causes of failed logins, former
//! node names, and settings of providers, senders and sinks.

use only1mcp_domain::activity::{Batch, Record, Unauthenticated};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AnyRecord, Provider, Sender, Sink, SinkType};
use only1mcp_domain::row::{MetaRow, RowValue};
use only1mcp_domain::state::Versioned;

use crate::gen_model::HIDDEN;
use crate::random::Gen;

const GROUP: u64 = 410;

impl Gen {
    pub fn interop_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let failed = Unauthenticated {
            provider: Some((g.tenant_id(), g.record_id())),
            count: g.number(),
            sources: Vec::new(),
            causes: g.list(Gen::text),
            first_at: g.time(),
            last_at: g.time(),
        };
        let batch = Batch { records: vec![Record::Unauthenticated(failed)], ..g.batch() };
        g.entry(Command::Activity(batch))
    }

    pub fn interop_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(GROUP + 1);
        let argument = |g: &mut Self| ArgumentCondition {
            pointer: g.text(),
            within: g.option(Gen::text),
            hosts: g.list(Gen::text),
            elements: g.option(|g| g.pick(&[Quantifier::Every, Quantifier::Any])),
            if_absent: g.option(|g| g.pick(&[IfAbsent::Match, IfAbsent::NoMatch])),
            ..ArgumentCondition::default()
        };
        let when = CallConditions { arguments: g.list(argument), ..CallConditions::default() }.shared();
        let handling =
            Handling { forward_headers: g.list(Gen::text), identity_header: g.text(), ..Handling::default() };
        let records: [AnyRecord; 5] = [
            DenyRule { when, ..g.deny() }.into(),
            Upstream { handling, ..g.upstream() }.into(),
            Provider { service_key: HIDDEN.to_owned(), idp_initiated: g.flag(), ..g.provider() }.into(),
            Sender {
                tenant: g.tenant_id(),
                id: g.record_id(),
                url: g.text(),
                certificate_authority: g.text(),
                user: g.text(),
                password: HIDDEN.to_owned(),
                from: g.text(),
                token_url: g.text(),
                client_id: g.text(),
                scope: g.text(),
            }
            .into(),
            Sink {
                framing: g.text(),
                roles: g.list(|g| (g.text(), g.text())).into_iter().collect(),
                external_id: g.text(),
                ..Sink::new(g.tenant_id(), g.record_id(), SinkType::S3)
            }
            .into(),
        ];
        let mut rows =
            Vec::from(records.map(|value| RowValue::from(Versioned { revision: g.number(), value })));
        rows.push(RowValue::Meta(MetaRow {
            cluster_id: g.digest(),
            settings: g.versioned(Gen::settings),
            key_hash_key: g.secret(),
            session_key: g.secret(),
            next_node: g.node_id(),
            former_nodes: g.list(|g| (g.text(), g.node_id())).into_iter().collect(),
            archive_keys: Default::default(),
            default_tier: None,
            epoch: g.number().saturating_add(2),
        }));
        rows
    }
}
