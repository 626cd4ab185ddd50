//! Processing activities: the purposes in a record of processing. Source: GDPR, article 30(1).

use crate::ids::{RecordId, TenantId, UpstreamId};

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

    pub fn covers(&self, upstream: &UpstreamId) -> bool {
        self.upstreams.iter().any(|id| id == upstream.as_str())
    }
}
