//! Validation and event descriptions of senders.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, SecretFields, texts};
use crate::apply::validate::{Check, document, ensure, filled, invalid, safe_url, server, text};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact, Sender};
use crate::secret_reference::HasSecrets as _;
use crate::state::State;

impl Sender {
    /// The OAuth settings that are set.
    fn oauth_fields(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let all = [("token_url", &*self.token_url), ("client_id", &self.client_id), ("scope", &self.scope)];
        all.into_iter().filter(|(_, value)| !value.is_empty())
    }

    fn check_oauth(&self) -> Check {
        let Some((name, _)) = self.oauth_fields().next() else { return Ok(()) };
        ensure(self.id.as_str() == Self::MAIL, name, "applies to mail only")?;
        safe_url("token_url", &self.token_url)?;
        filled("client_id", &self.client_id, limits::LABEL_BYTES_MAX)?;
        text("scope", &self.scope, limits::LABEL_BYTES_MAX)?;
        ensure(!self.user.is_empty(), "user", "is empty: give the mailbox to send from")
    }
}

impl Kind for Sender {
    const INFO: KindInfo = KindInfo::new("sender", "sender")
        .summary("The mail server or SMS service through which messages reach people.")
        .listed(KindGroup::Alerts, 80)
        .columns("url user from")
        .main("id url user password from")
        .presets("id=mail")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);
    const BOUND: CountBound = (|_| 2, "senders in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PEOPLE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        let Self { tenant, id, url, certificate_authority, user, password, from, .. } = self;
        let oauth = self.oauth_fields().map(|(_, value)| value);
        texts(
            [tenant.as_str(), id.as_str(), url, certificate_authority, user, password, from]
                .into_iter()
                .chain(oauth),
        )
    }

    fn since_level(&self) -> u32 {
        if self.oauth_fields().next().is_some() { limits::FEATURE_LEVEL_INTEROP } else { Self::SINCE_LEVEL }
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
        self.check_oauth()?;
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
