//! Senders: a tenant's settings for sending email and SMS.

use std::fmt;

use crate::ids::{RecordId, TenantId};
use crate::lookup::of_tenant;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, texts};
use crate::state::State;

#[derive(Clone, PartialEq, Eq)]
pub struct Sender {
    pub tenant: TenantId,
    /// [`Sender::MAIL`] or [`Sender::SMS`].
    pub id: RecordId,
    /// The SMTP server, or Twilio's interface; empty: Twilio's own.
    pub url: String,
    /// The SMTP server's CA certificate in PEM, if it is not in the system trust store.
    pub certificate_authority: String,
    pub user: String,
    /// Secret.
    pub password: String,
    pub from: String,
    /// Mail: the OAuth token endpoint, for XOAUTH2 with client credentials. `password` is then the client secret.
    pub token_url: String,
    pub client_id: String,
    /// Empty: that of Exchange Online.
    pub scope: String,
}

impl fmt::Debug for Sender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sender({} of {})", self.id, self.tenant)
    }
}

impl Sender {
    pub const MAIL: &'static str = "mail";
    pub const SMS: &'static str = "sms";

    /// The OAuth settings that are set.
    pub fn oauth_fields(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let all = [("token_url", &*self.token_url), ("client_id", &self.client_id), ("scope", &self.scope)];
        all.into_iter().filter(|(_, value)| !value.is_empty())
    }
}

impl State {
    pub fn sender<'s>(&'s self, tenant: &'s TenantId, id: &str) -> Option<&'s Sender> {
        of_tenant(&self.plain.senders, tenant).find(|sender| sender.id.as_str() == id)
    }
}

impl Record for Sender {
    const INFO: KindInfo = KindInfo::new("sender", "sender")
        .summary("The mail server or SMS service that sends invitations, login codes, alerts and reports.")
        .listed(KindGroup::Alerts, 80)
        .columns("url user from")
        .main("id url user password from")
        .presets("id=mail")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| 2, "senders in one tenant");

    fn size_bytes(&self) -> usize {
        let Self { tenant, id, url, certificate_authority, user, password, from, .. } = self;
        let oauth = self.oauth_fields().map(|(_, value)| value);
        texts(
            [tenant.as_str(), id.as_str(), url, certificate_authority, user, password, from]
                .into_iter()
                .chain(oauth),
        )
    }
}
