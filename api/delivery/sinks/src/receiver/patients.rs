//! Keeps the hashes of patients from sinks that no current agreement covers.

use only1mcp_domain::data_access::{names_patients, omit_patients};
use only1mcp_domain::model::Recipient;

use super::Connector;
use crate::batch::Batch;

const NO_AGREEMENT: &str = "no current business associate agreement covers this sink";

impl Connector {
    /// The events themselves are still delivered, so that a missing agreement hides no call from a SIEM. A signed export
    /// cannot change them: see [`Connector::check_export`].
    pub(super) fn withhold_patients(&self, batch: &mut Batch) {
        if self.is_gapless() || self.has_agreement() {
            return;
        }
        let mut has_omitted = false;
        for item in &mut batch.items {
            has_omitted |= omit_patients(&mut item.event);
        }
        if has_omitted {
            self.warn_of_agreement("the hashes of patients are left out");
        }
    }

    /// Errors: the signed export has to wait for an agreement. That of all tenants never waits, because one tenant could
    /// then stop the operators' archive. INVARIANT: P7
    pub(super) fn check_export(&self, batch: &Batch) -> Result<(), String> {
        if !batch.items.iter().any(|item| names_patients(&item.event)) || self.has_agreement() {
            return Ok(());
        }
        if self.sink.tenants.first().is_some_and(|tenant| tenant == "*") {
            self.warn_of_agreement("its export of all tenants has the hashes of patients");
            return Ok(());
        }
        Err(format!("{NO_AGREEMENT}, and its next events name patients: record an agreement to continue"))
    }

    fn has_agreement(&self) -> bool {
        let state = self.shared.port.state();
        state.agreement_for(&self.sink.tenant, Recipient::Sink(&self.sink), state.log_time).is_some()
    }

    fn warn_of_agreement(&self, effect: &str) {
        if self.remarked().is_empty() {
            self.remark(format!("{NO_AGREEMENT}, and {effect}"));
        }
    }
}
