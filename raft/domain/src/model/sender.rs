//! Senders: a tenant's settings for sending email and SMS.

use crate::ids::{RecordId, TenantId};
use crate::lookup::of_tenant;
use crate::state::State;
use std::fmt;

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
    /// Mail: the OAuth token endpoint, for XOAUTH2 with client credentials. `password` is then the client secret. This
    /// field and those below need feature level 18.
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
}

impl State {
    pub fn sender<'s>(&'s self, tenant: &'s TenantId, id: &str) -> Option<&'s Sender> {
        of_tenant(&self.plain.senders, tenant).find(|sender| sender.id.as_str() == id)
    }
}
