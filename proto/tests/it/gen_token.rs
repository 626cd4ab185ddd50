//! Generates what feature level 10 adds: keys that tokens prove, and logins through identity providers.

use only1mcp_domain::command::{Changes, Command, Entry, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::{ApiKey, Login, NewLogin, Provider, Renewal, TokenRule};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::gen_model::HIDDEN;
use crate::random::Gen;

/// The first number of this file's groups of values.
const GROUP: u64 = 280;

impl Gen {
    fn token_key(&mut self) -> ApiKey {
        let token = TokenRule {
            issuer: self.text(),
            audience: self.text(),
            claims: self.list(|g| (g.text(), g.glob())).into_iter().collect(),
            jwks: self.text(),
        };
        ApiKey { token: Some(Box::new(token)), ..self.api_key() }
    }

    pub fn record_id(&mut self) -> RecordId {
        RecordId::new(self.slug()).unwrap()
    }

    pub fn login_key(&mut self) -> ApiKey {
        let login = Login {
            provider: self.record_id(),
            client: self.text(),
            second_factor: self.flag(),
            renewals: self.number(),
            renewed_at: self.time(),
            provider_token: format!("{HIDDEN}{}", self.text()).into_bytes(),
            waits: false,
            idle_ms: 0,
            roles: Vec::new(),
            agent: None,
        };
        ApiKey { login: Some(Box::new(login)), ..self.api_key() }
    }

    pub fn provider(&mut self) -> Provider {
        let empty = Provider::new(self.tenant_id(), self.record_id());
        Provider {
            title: self.text(),
            issuer: self.text(),
            client_id: self.text(),
            client_secret: format!("{HIDDEN}{}", self.text()),
            scopes: self.list(Gen::text),
            address: self.text(),
            groups_claim: self.text(),
            roles: self.list(|g| (g.text(), g.text())).into_iter().collect(),
            mail_domains: self.list(Gen::text),
            known_people_only: self.flag(),
            enabled: self.flag(),
            session_ms: self.number(),
            idle_ms: self.number(),
            ..empty
        }
    }

    pub fn token_entries(&self) -> Vec<Entry> {
        let mut g = self.separate(GROUP);
        let create = Command::Record(RecordCommand::CreateApiKey(g.token_key()));
        let mut entries = vec![g.entry(create)];
        let mut g = self.separate(GROUP + 2);
        let log_in = NewLogin {
            link: g.record_id(),
            groups: g.list(Gen::text),
            person: g.option(Gen::principal),
            key: g.login_key(),
            secrets: None,
            lacks_groups: false,
        };
        let renewal = Renewal {
            refused: false,
            tenant: g.tenant_id(),
            key: g.key_id(),
            renewals: g.number(),
            groups: g.option(|g| g.list(Gen::text)),
            provider_token: format!("{HIDDEN}{}", g.text()).into_bytes(),
        };
        let write = RecordWrite::Put { record: Box::new(g.provider().into()), if_revision: None };
        let list = vec![RecordChange { write, signature: None }];
        let changes = Changes { source: None, take_over: false, list };
        let commands = [
            Command::LogIn(Box::new(log_in)),
            Command::RenewLogin(Box::new(renewal)),
            Command::Change(changes),
        ];
        entries.extend(commands.map(|command| g.entry(command)));
        entries
    }

    pub fn token_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(GROUP + 1);
        let mut rows = vec![RowValue::from(Versioned { revision: g.number(), value: g.token_key() })];
        let mut g = self.separate(GROUP + 3);
        rows.push(Versioned { revision: g.number(), value: g.login_key() }.into());
        rows.push(Versioned { revision: g.number(), value: g.provider() }.into());
        rows
    }
}
