//! Validation and event descriptions of senders.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, Sender};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::{Kind, SecretFields};
use crate::validate::{Check, document, ensure, filled, invalid, safe_url, server, text};

fn check_oauth(sender: &Sender) -> Check {
    let Some((name, _)) = sender.oauth_fields().next() else { return Ok(()) };
    ensure(sender.id.as_str() == Sender::MAIL, name, "applies to mail only")?;
    safe_url("token_url", &sender.token_url)?;
    filled("client_id", &sender.client_id, limits::LABEL_BYTES_MAX)?;
    text("scope", &sender.scope, limits::LABEL_BYTES_MAX)?;
    ensure(!sender.user.is_empty(), "user", "is empty: give the mailbox to send from")
}

impl Kind for Sender {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);
    const SINCE_LEVEL: u32 = limits::release_17::PEOPLE;

    type Options = ();

    fn since_level(&self) -> u32 {
        if self.oauth_fields().next().is_some() { limits::release_24::INTEROP } else { Self::SINCE_LEVEL }
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("url", &self.url);
        let object = object.text("user", &self.user).text("from", &self.from);
        self.oauth_fields().fold(object, |object, (name, value)| object.text(name, value)).bounded()
    }

    fn redacted_changes(&self, old: &Self) -> Vec<(&'static str, bool)> {
        vec![
            ("password", self.password != old.password),
            ("certificate_authority", self.certificate_authority != old.certificate_authority),
        ]
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        filled("from", &self.from, limits::LABEL_BYTES_MAX)?;
        text("user", &self.user, limits::LABEL_BYTES_MAX)?;
        text("password", &self.password, limits::URL_BYTES_MAX)?;
        document("certificate_authority", &self.certificate_authority)?;
        check_oauth(self)?;
        match self.id.as_str() {
            Self::MAIL => server("url", &self.url, "smtp"),
            Self::SMS => {
                ensure(self.certificate_authority.is_empty(), "certificate_authority", "is for mail alone")?;
                ensure(!self.user.is_empty(), "user", "is empty: give the account's SID")?;
                if self.url.is_empty() { Ok(()) } else { safe_url("url", &self.url) }
            }
            _ => Err(invalid("id", "is neither `mail` nor `sms`")),
        }
    }
}
