//! Keeps the hashes of patients from sinks that no current agreement covers.

use only1mcp_domain::data_access::{names_patients, omit_patients};
use only1mcp_domain::model::Recipient;

use super::Connector;
use crate::batch::Batch;

impl Connector {
    /// The events themselves are still delivered, so that a missing agreement hides no call from a SIEM. A signed export
    /// cannot change an event: that of one tenant leaves it out, and that of all tenants verifies only if it is whole.
    pub(super) fn withhold_patients(&self, batch: &mut Batch) {
        if !batch.items.iter().any(|item| names_patients(&item.event)) {
            return;
        }
        let state = self.shared.port.state();
        if state.agreement_for(&self.sink.tenant, Recipient::Sink(&self.sink), state.log_time).is_some() {
            return;
        }
        let effect = if !self.is_gapless() {
            batch.items.iter_mut().for_each(|item| omit_patients(&mut item.event));
            "the hashes of patients are left out"
        } else if self.sink.tenants.first().is_some_and(|tenant| tenant == "*") {
            "its export of all tenants has the hashes of patients"
        } else {
            batch.items.retain(|item| !names_patients(&item.event));
            "events that name patients are left out"
        };
        if self.remarked().is_empty() {
            self.remark(format!("no current business associate agreement covers this sink, and {effect}"));
        }
    }
}
