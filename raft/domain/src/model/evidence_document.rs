//! Evidence from outside the gateway, such as a penetration test. Only its reference and hash are stored.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EvidenceDocument {
    pub tenant: TenantId,
    pub id: RecordId,
    pub title: String,
    /// The controls that it supports, each as `STANDARD:ID`.
    pub controls: Vec<String>,
    /// Where an auditor finds the document: a URL, a path or a ticket.
    pub reference: String,
    /// The SHA-256 of the document, in lowercase hexadecimal.
    pub sha256: String,
    pub issuer: String,
    /// From this time on, its controls are not met.
    pub expires_at_ms: u64,
}

impl EvidenceDocument {
    /// What the ids of the checks of evidence documents begin with.
    pub const CHECK_PREFIX: &'static str = "evidence.";

    /// The id of the check that fails when this document has expired.
    pub fn check_id(&self) -> String {
        format!("{}{}", Self::CHECK_PREFIX, self.id)
    }
}

impl State {
    /// Returns the evidence documents of a tenant, in the order of their ids.
    pub fn evidence_documents<'s>(
        &'s self,
        tenant: &'s TenantId,
    ) -> impl Iterator<Item = &'s EvidenceDocument> {
        of_tenant(&self.plain.evidence_documents, tenant)
    }
}

impl Record for EvidenceDocument {
    const INFO: KindInfo = KindInfo::new("evidence_document", "evidence document")
        .summary("The reference and hash of evidence from outside the gateway.")
        .listed(KindGroup::Alerts, 110)
        .columns("title controls expires_at")
        .main("id title controls reference sha256 issuer expires_at")
        .page("compliance")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound =
        (|_| limits::EVIDENCE_DOCUMENTS_PER_TENANT_MAX, "evidence documents in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts([&self.title, &self.reference, &self.sha256, &self.issuer]),
            texts(&self.controls),
        ])
    }
}
