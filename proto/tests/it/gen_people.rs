//! Generates what feature level 11 adds: credentials, SCIM, run-as, and logins that wait or idle.

use only1mcp_domain::State;
use only1mcp_domain::activity::{Batch, Record, Unauthenticated};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::{
    AnyRecord, ApiKey, AuthStep, Confidential, Counter, Credential, Login, LoginPolicy, Method, Proof,
    Provider, Provision, Provisioned, Renewal, Reset, RunAs, ScimUser, Sender, StoredSecrets,
};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::gen_model::HIDDEN;
use crate::random::Gen;

/// The first number of this file's groups of values.
const GROUP: u64 = 300;

impl Gen {
    pub fn confidential(&mut self) -> Confidential {
        Confidential { text: HIDDEN.to_owned(), slot: self.option(Gen::slot) }
    }

    pub fn people_entries(&self) -> Vec<Entry> {
        let mut g = self.separate(GROUP);
        let proof = Proof {
            tenant: g.tenant_id(),
            principal: g.principal_id(),
            provider: g.record_id(),
            step: AuthStep::Passed,
            method: g.option(|_| Method::Totp),
            counter: g.option(|_| Counter::SecondFactor),
            version: g.number(),
            login: g.option(Gen::key_id),
            kept: g.option(|g| StoredSecrets {
                secrets: g.confidential(),
                methods: g.list(Gen::text),
                names: g.list(Gen::text),
            }),
        };
        let reset = Reset {
            tenant: g.tenant_id(),
            principal: g.principal_id(),
            factors: g.flag(),
            invitation: g.option(|g| (g.key_id(), g.digest())),
            address: String::new(),
            is_unseen: false,
        };
        let failed = Unauthenticated {
            causes: Vec::new(),
            provider: Some((g.tenant_id(), g.record_id())),
            count: g.number(),
            sources: Vec::new(),
            first_at: g.time(),
            last_at: g.time(),
        };
        let batch = Batch { records: vec![Record::Unauthenticated(failed)], ..g.batch() };
        let mut commands =
            vec![Command::Prove(Box::new(proof)), Command::ResetCredential(reset), Command::Activity(batch)];
        for what in [
            Provisioned::User {
                person: Box::new(g.principal()),
                profile: g.confidential(),
                names: g.list(Gen::text),
            },
            Provisioned::UserGone,
            Provisioned::Group {
                name: g.text(),
                external_id: g.text(),
                joined: g.list(Gen::principal_id),
                left: g.list(Gen::principal_id),
            },
            Provisioned::GroupGone,
        ] {
            let change = Provision {
                tenant: g.tenant_id(),
                provider: g.record_id(),
                id: g.record_id(),
                revision: g.number(),
                what,
            };
            commands.push(Command::Provision(Box::new(change)));
        }
        let refusal = Renewal {
            tenant: g.tenant_id(),
            key: g.key_id(),
            renewals: g.number(),
            groups: None,
            refused: true,
            provider_token: Vec::new(),
        };
        commands.push(Command::RenewLogin(Box::new(refusal)));
        commands.into_iter().map(|command| g.entry(command)).collect()
    }

    pub fn people_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(GROUP + 1);
        let key = g.login_key();
        let login = Login {
            waits: g.flag(),
            idle_ms: g.number(),
            roles: g.list(Gen::role_id),
            ..*key.login.clone().unwrap()
        };
        let run_as = RunAs { tenant: g.tenant_id(), principal: g.principal_id(), reason: g.text() };
        let records: [AnyRecord; 6] = [
            ApiKey { login: Some(Box::new(login)), run_as: Some(Box::new(run_as)), ..key }.into(),
            Provider { bind_password: HIDDEN.to_owned(), ..g.provider() }.into(),
            LoginPolicy { jwt_secret: HIDDEN.to_owned(), ..LoginPolicy::new(g.tenant_id(), g.record_id()) }
                .into(),
            Credential {
                secrets: g.confidential(),
                ..State::default().credential(&g.tenant_id(), &g.principal_id())
            }
            .into(),
            Sender {
                tenant: g.tenant_id(),
                id: g.record_id(),
                url: g.text(),
                certificate_authority: g.text(),
                user: g.text(),
                password: HIDDEN.to_owned(),
                from: g.text(),
                token_url: String::new(),
                client_id: String::new(),
                scope: String::new(),
            }
            .into(),
            ScimUser {
                tenant: g.tenant_id(),
                id: g.record_id(),
                provider: g.record_id(),
                profile: g.confidential(),
                names: g.list(Gen::text),
                groups: g.list(Gen::text),
                active: g.flag(),
                deleted: g.flag(),
            }
            .into(),
        ];
        records.into_iter().map(|value| RowValue::from(Versioned { revision: g.number(), value })).collect()
    }
}
