//! Logins through identity providers, and their renewals.

use only1mcp_domain::model::{NewLogin, Renewal};

use super::error::DecodeError;
use super::parts::{Text as _, record, text};
use crate::log;

impl From<&NewLogin> for log::NewLogin {
    fn from(login: &NewLogin) -> Self {
        Self {
            link: login.link.to_wire(),
            groups: login.groups.clone(),
            person: login.person.as_ref().map(Into::into),
            key: Some((&login.key).into()),
        }
    }
}

impl TryFrom<log::NewLogin> for NewLogin {
    type Error = DecodeError;

    fn try_from(wire: log::NewLogin) -> Result<Self, DecodeError> {
        Ok(Self {
            link: text("NewLogin.link", &wire.link)?,
            groups: wire.groups,
            person: wire.person.map(TryInto::try_into).transpose()?,
            key: record("NewLogin.key", wire.key)?,
        })
    }
}

impl From<&Renewal> for log::Renewal {
    fn from(renewal: &Renewal) -> Self {
        Self {
            tenant: renewal.tenant.to_wire(),
            key: renewal.key.to_wire(),
            renewals: renewal.renewals,
            refused: renewal.refused,
            groups: renewal.groups.clone().map(|names| log::Groups { names }),
            provider_token: renewal.provider_token.clone().into(),
        }
    }
}

impl TryFrom<log::Renewal> for Renewal {
    type Error = DecodeError;

    fn try_from(wire: log::Renewal) -> Result<Self, DecodeError> {
        Ok(Self {
            tenant: text("Renewal.tenant", &wire.tenant)?,
            key: text("Renewal.key", &wire.key)?,
            renewals: wire.renewals,
            refused: wire.refused,
            groups: wire.groups.map(|groups| groups.names),
            provider_token: wire.provider_token.to_vec(),
        })
    }
}
