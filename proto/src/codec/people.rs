//! The commands of passwords, second factors and SCIM.

use only1mcp_domain::model::{
    AlertStep, AuthStep, Confidential, Counter, Flow, LeaseStatus, LeaseStep, Look, Method, PinKind, Proof,
    Provision, Provisioned, Reset, StoredSecrets, TokenStep,
};

use super::error::DecodeError;
use super::messages::messages;
use super::parts::{
    Decoded, Raw as _, Text as _, named_texts, optional_text, raw, record, required, text, text_list,
    write_list,
};
use crate::log::provision::{Gone, Group, User, What};
use crate::{log, model};

named_texts! {
    AlertStep | Counter | Flow | LeaseStatus | LeaseStep | Look | Method | AuthStep | PinKind | TokenStep:
        "is unknown, or newer than this version of only1mcp",
}

messages! {
    Confidential <=> model::Confidential { text, slot: optional_message }
    StoredSecrets <=> log::KeptSecrets { secrets: message, methods, names }
    Proof <=> log::Proof {
        tenant: text, principal: text, provider: text, step: text, method: optional_text,
        counter: optional_text, version, login: optional_text, kept: optional_message,
    }
}

impl From<&Reset> for log::ResetCredential {
    fn from(reset: &Reset) -> Self {
        Self {
            tenant: reset.tenant.to_wire(),
            principal: reset.principal.to_wire(),
            factors: reset.factors,
            invitation: reset.invitation.as_ref().map(|(id, _)| id.to_wire()),
            invitation_mac: reset.invitation.as_ref().map(|(_, mac)| mac.to_wire()).unwrap_or_default(),
            address: reset.address.clone(),
            is_unseen: reset.is_unseen,
        }
    }
}

impl TryFrom<log::ResetCredential> for Reset {
    type Error = DecodeError;

    fn try_from(wire: log::ResetCredential) -> Decoded<Self> {
        let id = optional_text("ResetCredential.invitation", wire.invitation.as_deref())?;
        let with_mac = |id| raw("ResetCredential.invitation_mac", &wire.invitation_mac).map(|mac| (id, mac));
        Ok(Self {
            tenant: text("ResetCredential.tenant", &wire.tenant)?,
            principal: text("ResetCredential.principal", &wire.principal)?,
            factors: wire.factors,
            invitation: id.map(with_mac).transpose()?,
            address: wire.address,
            is_unseen: wire.is_unseen,
        })
    }
}

impl From<&Provision> for log::Provision {
    fn from(change: &Provision) -> Self {
        let what = match &change.what {
            Provisioned::User { person, profile, names } => What::User(Box::new(User {
                person: Some((&**person).into()),
                profile: Some(profile.into()),
                names: names.clone(),
            })),
            Provisioned::UserGone => What::UserGone(Gone {}),
            Provisioned::Group { name, external_id, joined, left } => What::Group(Group {
                name: name.clone(),
                external_id: external_id.clone(),
                joined: write_list(joined),
                left: write_list(left),
            }),
            Provisioned::GroupGone => What::GroupGone(Gone {}),
        };
        Self {
            tenant: change.tenant.to_wire(),
            provider: change.provider.to_wire(),
            id: change.id.to_wire(),
            revision: change.revision,
            what: Some(what),
        }
    }
}

impl TryFrom<log::Provision> for Provision {
    type Error = DecodeError;

    fn try_from(wire: log::Provision) -> Decoded<Self> {
        let what = match required("Provision.what", wire.what)? {
            What::User(user) => Provisioned::User {
                person: Box::new(record("Provision.user.person", user.person)?),
                profile: record("Provision.user.profile", user.profile)?,
                names: user.names,
            },
            What::UserGone(Gone {}) => Provisioned::UserGone,
            What::Group(group) => Provisioned::Group {
                joined: text_list("Provision.group.joined", &group.joined)?,
                left: text_list("Provision.group.left", &group.left)?,
                name: group.name,
                external_id: group.external_id,
            },
            What::GroupGone(Gone {}) => Provisioned::GroupGone,
        };
        Ok(Self {
            tenant: text("Provision.tenant", &wire.tenant)?,
            provider: text("Provision.provider", &wire.provider)?,
            id: text("Provision.id", &wire.id)?,
            revision: wire.revision,
            what,
        })
    }
}
