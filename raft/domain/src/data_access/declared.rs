//! The declarations that cover one item, and what they require of its calls. INVARIANT: P5

use std::collections::BTreeSet;

use super::record::DataAccess;
use super::subjects::{SubjectFinder, SubjectKey};
use crate::decide::{Reason, split_item, upstream_in};
use crate::ids::{RuleId, TenantId, UpstreamId};
use crate::inspection::Objection;
use crate::model::{CallPart, DataClass, DataDeclaration, Recipient};
use crate::state::State;
use crate::time::TimestampMs;

pub struct DeclaredData<'s> {
    state: &'s State,
    tenant: &'s TenantId,
    /// At least one.
    declarations: Vec<&'s DataDeclaration>,
}

impl<'s> DeclaredData<'s> {
    /// `None` if no declaration of the tenant covers the item.
    pub fn of(state: &'s State, tenant: &'s TenantId, item: &str) -> Option<Self> {
        let declarations: Vec<_> = state.data_declarations(tenant).filter(|one| one.covers(item)).collect();
        (!declarations.is_empty()).then_some(Self { state, tenant, declarations })
    }

    /// Checks that `recipient` may get the content of a call. Only health data needs TLS and an agreement.
    pub fn check_recipient(&self, recipient: Recipient<'_>, now: TimestampMs) -> Result<(), Objection> {
        let Some(declaration) = self.declarations.iter().find(|one| one.data_class == DataClass::Health)
        else {
            return Ok(());
        };
        let (kind, id, is_encrypted) = match recipient {
            Recipient::Upstream(one) => ("upstream", one.id.as_str(), one.is_encrypted_in_transit()),
            Recipient::Checker(one) => ("checker", one.id.as_str(), one.is_encrypted_in_transit()),
            // A sink gets hashes, and no content.
            Recipient::Sink(one) => ("sink", one.id.as_str(), true),
        };
        let (reason, detail) = if !is_encrypted {
            (Reason::TlsRequired, format!("the URL of {kind} {id} is not https"))
        } else if self.state.agreement_for(self.tenant, recipient, now).is_none() {
            (Reason::AgreementRequired, format!("no current agreement covers {kind} {id}"))
        } else {
            return Ok(());
        };
        Err(Objection { rule: RuleId::from(&declaration.id), reason, detail })
    }

    /// Returns the classes and the purpose to record, without subjects. `stated` is empty if the caller gave no purpose.
    /// Errors: a declaration requires a purpose, and does not list this one.
    pub fn access(&self, stated: &str) -> Result<DataAccess, Objection> {
        let is_listed_by = |one: &DataDeclaration| one.purposes.iter().any(|purpose| purpose == stated);
        if let Some(unmet) = self.declarations.iter().find(|one| one.require_purpose && !is_listed_by(one)) {
            let detail = format!("the purposes are {}", unmet.purposes.join(", "));
            return Err(Objection { rule: RuleId::from(&unmet.id), reason: Reason::PurposeRequired, detail });
        }
        let is_declared = self.declarations.iter().copied().any(is_listed_by);
        Ok(DataAccess {
            classes: self.declarations.iter().map(|one| (one.data_class, BTreeSet::new())).collect(),
            purpose: if is_declared { stated.to_owned() } else { String::new() },
            incomplete: BTreeSet::new(),
        })
    }

    /// Checks a read of an earlier call's content. Without a `stated` purpose, that of the call still holds.
    pub fn check_later_read(&self, item: &str, stated: &str) -> Result<(), Objection> {
        let id = split_item(item).and_then(|(upstream, _)| UpstreamId::new(upstream).ok());
        if let Some(upstream) = id.and_then(|id| upstream_in(self.state, self.tenant, &id)) {
            self.check_recipient(Recipient::Upstream(upstream), self.state.log_time)?;
        }
        if stated.is_empty() { Ok(()) } else { self.access(stated).map(drop) }
    }

    /// `None` if no declaration says where subjects are in that part of a call.
    pub fn finder(&self, part: CallPart) -> Option<SubjectFinder> {
        let mut pointers = BTreeSet::new();
        for one in &self.declarations {
            let of_part = match part {
                CallPart::Arguments => &one.subject_arguments,
                CallPart::Result => &one.subject_results,
            };
            pointers.extend(of_part.iter().map(|pointer| (one.data_class, pointer.clone())));
        }
        let key = SubjectKey::of(self.state, self.tenant).filter(|_| !pointers.is_empty())?;
        Some(SubjectFinder { key, pointers })
    }
}
