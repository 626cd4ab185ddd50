//! Generates entries, one for each command.

use only1mcp_domain::command::{
    Actor, Command, Entry, FormCluster, Origin, RecordCommand, RegisterNode, Secret32, Signed, Via,
};
use only1mcp_domain::ids::{CommandId, McpSessionId, NodeId, PublicKey};

use crate::gen_model::HIDDEN;
use crate::random::Gen;

impl Gen {
    fn actor(&mut self) -> Actor {
        let node = self.node_id();
        Actor {
            tenant: self.tenant_id(),
            principal: self.principal_id(),
            key: self.option(Gen::key_id),
            via: self.pick(&[Via::ApiKey, Via::ClientCertificate, Via::LocalSocket, Via::Node(node)]),
            ip: self.option(Gen::ip),
            user_agent: self.text(),
            personal: None,
            request_id: self.text(),
            conditions_met: None,
        }
    }

    pub fn secret(&mut self) -> Secret32 {
        let mut secret = self.raw::<32>();
        secret[..HIDDEN.len()].copy_from_slice(HIDDEN.as_bytes());
        Secret32(secret)
    }

    pub fn register_node(&mut self) -> RegisterNode {
        RegisterNode {
            token: self.option(Gen::key_id),
            name: self.text(),
            peer_address: self.text(),
            admin_address: self.text(),
            http_address: self.text(),
            region: self.text(),
            zone: self.text(),
            version: self.text(),
        }
    }

    pub fn signed(&mut self) -> Signed {
        let halves = [self.digest().0, self.digest().0].concat();
        Signed { node: self.node_id(), content: self.digest(), signature: halves.try_into().unwrap() }
    }

    fn origin(&mut self) -> Origin {
        let Signed { node, content: entry, signature } = self.signed();
        Origin { node, entry, signature }
    }

    fn revision(&mut self) -> Option<u64> {
        self.option(Gen::number)
    }

    /// Returns one entry for each command. The bytes in a golden file depend on the entries before it, and all commands
    /// of a list are drawn before its entries. So add new commands as a new list at the end.
    pub fn entries(&mut self) -> Vec<Entry> {
        let commands = self.commands();
        let mut entries: Vec<Entry> = commands.into_iter().map(|command| self.entry(command)).collect();
        let commands = self.ledger_commands();
        entries.extend(commands.into_iter().map(|command| self.entry(command)));
        let commands = self.cost_commands();
        entries.extend(commands.into_iter().map(|command| self.entry(command)));
        let mut separate = self.separate(129);
        entries.extend(self.webhook_commands().into_iter().map(|command| separate.entry(command)));
        let mut separate = self.separate(50);
        let correction = separate.correction();
        entries.push(separate.entry(correction));
        let mut separate = self.separate(150);
        entries.extend(self.epoch_commands().into_iter().map(|command| separate.entry(command)));
        let mut separate = self.separate(180);
        let command =
            Command::SetSigningKey { node: separate.node_id(), key: PublicKey(separate.digest().0) };
        let entry = separate.entry(command);
        entries.push(Entry { signature: separate.option(Gen::signed), ..entry });
        entries.extend(self.subject_entries());
        let mut separate = self.separate(223);
        entries.extend(self.retention_commands().into_iter().map(|command| separate.entry(command)));
        entries.push(self.cost_retention_entry());
        entries.extend(self.resident_entries());
        let mut separate = self.separate(245);
        let entry = separate.entry(Command::Tick { node: NodeId(1) });
        entries.push(Entry { origin: Some(separate.origin()), ..entry });
        let mut separate = self.separate(252);
        entries.extend(self.later_webhook_commands().into_iter().map(|command| separate.entry(command)));
        entries.extend(self.change_entries());
        entries.extend(self.token_entries());
        entries.extend(self.people_entries());
        entries.push(self.alone_entry());
        entries.push(self.handling_entry());
        entries.extend(self.catalog_entries());
        entries.push(self.findings_entry());
        entries.extend(self.schedule_entries());
        let mut separate = self.separate(16);
        let (node, replaces) = (separate.register_node(), separate.option(Gen::node_id));
        entries.push(separate.entry(Command::AdmitListed { node, replaces }));
        entries.extend(self.policy_entries());
        entries.push(self.interop_entry());
        entries.push(self.purge_entry());
        entries.push(self.sandbox_entry());
        entries.push(self.upstream_reset_entry());
        entries.push(self.close_month_entry());
        entries.push(self.review_entry());
        entries.push(self.check_report_entry());
        entries.push(self.backup_report_entry());
        let mut separate = self.separate(270);
        let (tenant, principal) = (separate.tenant_id(), separate.principal_id());
        entries.push(separate.entry(Command::EndSessions { tenant, principal }));
        entries.extend(self.clock_entries());
        entries.extend(self.correction_entries());
        entries.push(self.archive_key_entry());
        entries.extend(self.home_entries());
        entries.extend(self.lease_entries());
        let mut separate = self.separate(59);
        let (tenant, key, since) = (separate.tenant_id(), separate.key_id(), separate.time());
        entries.push(separate.entry(Command::RevokeLeakedKey { tenant, key, since }));
        let (tenant, key) = (separate.tenant_id(), separate.key_id());
        entries.push(separate.entry(Command::RevokeWithSuccessors { tenant, key }));
        entries
    }

    pub fn entry(&mut self, command: Command) -> Entry {
        Entry {
            actor: self.actor(),
            command_id: self.option(|g| CommandId(g.raw())),
            request_digest: self.digest(),
            observed_at: self.time(),
            command,
            signature: None,
            origin: None,
        }
    }

    fn commands(&mut self) -> Vec<Command> {
        vec![
            Command::FormCluster(FormCluster {
                cluster_id: self.digest(),
                settings: self.settings(),
                node: self.register_node(),
                administrator: self.principal(),
                administrator_key: self.api_key(),
                key_hash_key: self.secret(),
                session_key: self.secret(),
            }),
            Command::SetSettings { settings: self.settings(), if_revision: self.revision() },
            Command::CreateJoinToken(self.join_token()),
            Command::RegisterNode(self.register_node()),
            Command::SetNodeRole { node: self.node_id(), role: self.node_role() },
            Command::RemoveNode { node: self.node_id(), lose_journal: self.flag(), voters: 0 },
            Command::UpdateNode {
                node: self.node_id(),
                peer_address: self.text(),
                admin_address: self.text(),
                http_address: self.text(),
                region: self.text(),
                zone: self.text(),
                version: self.text(),
            },
            Command::Tick { node: self.node_id() },
            Command::OpenIncarnation { node: self.node_id() },
            Command::Activity(self.batch()),
            Command::CloseJournal { node: self.node_id() },
            Command::Record(RecordCommand::CreateTenant(Box::new(self.tenant()))),
            Command::Record(RecordCommand::UpdateTenant {
                tenant: Box::new(self.tenant()),
                if_revision: self.revision(),
            }),
            Command::SetTenantStatus {
                tenant: self.tenant_id(),
                status: self.tenant_status(),
                if_revision: self.revision(),
            },
            Command::Record(RecordCommand::CreatePrincipal(self.principal())),
            Command::Record(RecordCommand::UpdatePrincipal {
                principal: self.principal(),
                if_revision: self.revision(),
            }),
            Command::Record(RecordCommand::DeletePrincipal {
                tenant: self.tenant_id(),
                principal: self.principal_id(),
                if_revision: self.revision(),
            }),
            Command::Record(RecordCommand::CreateApiKey(self.api_key())),
            Command::RotateApiKey { old: self.key_id(), new: self.api_key(), overlap_until: self.time() },
            Command::RevokeApiKey { tenant: self.tenant_id(), key: self.key_id() },
            Command::RecoverAdmin { key: self.api_key() },
            Command::Record(RecordCommand::PutRole { role: self.role(), if_revision: self.revision() }),
            Command::Record(RecordCommand::DeleteRole {
                tenant: self.tenant_id(),
                role: self.role_id(),
                if_revision: self.revision(),
            }),
            Command::Record(RecordCommand::CreateGrant(self.grant())),
            Command::Record(RecordCommand::RevokeGrant { tenant: self.tenant_id(), grant: self.grant_id() }),
            Command::Record(RecordCommand::PutRestriction {
                rule: self.restriction(),
                if_revision: self.revision(),
            }),
            Command::Record(RecordCommand::DeleteRestriction {
                tenant: self.tenant_id(),
                rule: self.rule_id(),
            }),
            Command::Record(RecordCommand::PutDeny { rule: self.deny(), if_revision: self.revision() }),
            Command::Record(RecordCommand::DeleteDeny { tenant: self.tenant_id(), rule: self.rule_id() }),
            Command::Record(RecordCommand::PutUpstream {
                upstream: Box::new(self.upstream()),
                if_revision: self.revision(),
            }),
            Command::Record(RecordCommand::DeleteUpstream {
                tenant: self.tenant_id(),
                upstream: self.upstream_id(),
            }),
            Command::SetUpstreamEnabled {
                tenant: self.tenant_id(),
                upstream: self.upstream_id(),
                enabled: self.flag(),
            },
            Command::SetToolEnabled {
                tenant: self.tenant_id(),
                upstream: self.upstream_id(),
                tool: self.text(),
                enabled: self.flag(),
            },
            Command::CloseMcpSession {
                tenant: self.tenant_id(),
                session: McpSessionId(self.raw()),
                expires_at: self.time(),
            },
        ]
    }

    fn ledger_commands(&mut self) -> Vec<Command> {
        vec![
            Command::Record(RecordCommand::PutBudget {
                budget: Box::new(self.budget()),
                if_revision: self.revision(),
            }),
            Command::Record(RecordCommand::DeleteBudget {
                tenant: self.tenant_id(),
                budget: self.budget_id(),
            }),
            Command::ForceClose { node: self.node_id(), account: self.option(Gen::account_key) },
            Command::Activity(self.ledger_batch()),
        ]
    }
}
