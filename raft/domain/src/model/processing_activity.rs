//! Processing activities: the purposes in a record of processing. Source: GDPR, article 30(1).

use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};

/// It only documents, and affects no decision.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProcessingActivity {
    pub tenant: TenantId,
    pub id: RecordId,
    pub purpose: String,
    pub legal_basis: String,
    pub controller: String,
    pub contact: String,
    /// Ids, which need not exist: an upstream can be documented before it is registered.
    pub upstreams: Vec<String>,
    /// It covers what the gateway itself stores about its users.
    pub gateway: bool,
    pub data_subjects: Vec<String>,
    pub data_categories: Vec<String>,
    /// Recipients that the gateway does not see.
    pub recipients: Vec<String>,
    /// Transfers to third countries and their safeguards.
    pub transfers: String,
    /// How long the upstreams keep the data.
    pub retention: String,
}

impl ProcessingActivity {
    /// Creates an activity that covers nothing yet.
    pub fn new(tenant: TenantId, id: RecordId, purpose: &str) -> Self {
        Self {
            tenant,
            id,
            purpose: purpose.to_owned(),
            legal_basis: String::new(),
            controller: String::new(),
            contact: String::new(),
            upstreams: Vec::new(),
            gateway: false,
            data_subjects: Vec::new(),
            data_categories: Vec::new(),
            recipients: Vec::new(),
            transfers: String::new(),
            retention: String::new(),
        }
    }

    /// Returns the fields that article 30 asks for, and that are blank.
    pub fn missing_fields(&self) -> Vec<&'static str> {
        let is_blank = |text: &String| text.trim().is_empty();
        let fields = [
            ("legal_basis", is_blank(&self.legal_basis)),
            ("controller", is_blank(&self.controller)),
            ("contact", is_blank(&self.contact)),
            ("data_subjects", self.data_subjects.iter().all(is_blank)),
            ("data_categories", self.data_categories.iter().all(is_blank)),
            ("recipients", self.recipients.iter().all(is_blank)),
            ("transfers", is_blank(&self.transfers)),
            // The gateway knows its own retention.
            ("retention", is_blank(&self.retention) && !self.upstreams.is_empty()),
        ];
        fields.into_iter().filter(|(_, is_missing)| *is_missing).map(|(name, _)| name).collect()
    }

    pub fn covers(&self, upstream: &UpstreamId) -> bool {
        self.upstreams.iter().any(|id| id == upstream.as_str())
    }

    pub fn text_fields(&self) -> [(&'static str, &str); 6] {
        [
            ("purpose", self.purpose.as_str()),
            ("legal_basis", self.legal_basis.as_str()),
            ("controller", self.controller.as_str()),
            ("contact", self.contact.as_str()),
            ("transfers", self.transfers.as_str()),
            ("retention", self.retention.as_str()),
        ]
    }

    pub fn list_fields(&self) -> [(&'static str, &[String]); 4] {
        [
            ("upstreams", self.upstreams.as_slice()),
            ("data_subjects", self.data_subjects.as_slice()),
            ("data_categories", self.data_categories.as_slice()),
            ("recipients", self.recipients.as_slice()),
        ]
    }
}

impl Record for ProcessingActivity {
    const INFO: KindInfo = KindInfo::new("processing_activity", "processing activity")
        .summary("A purpose in the record of processing, and its upstreams.")
        .listed(KindGroup::Tenant, 30)
        .columns("purpose legal_basis upstreams gateway")
        .main(
            "id purpose legal_basis controller contact upstreams gateway data_subjects data_categories \
             recipients transfers retention",
        )
        .page("compliance/privacy/processing")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::RECORDS_PER_TENANT_MAX, "processing activities in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts(self.text_fields().map(|(_, value)| value)),
            texts(self.list_fields().into_iter().flat_map(|(_, values)| values)),
        ])
    }
}
