//! Tests the conditions that depend on a request's address and local time, which `apply` cannot.

use crate::decide::Context;
use crate::decide::guard::{Facts, Guard};
use crate::model::Constraints;

impl Constraints {
    pub fn has_networks_or_window(&self) -> bool {
        self.ip_allowlist.is_some() || self.time_window.is_some()
    }

    pub fn networks_and_window_hold(&self, context: &Context<'_>) -> bool {
        let (ip_allowlist, time_window) = (self.ip_allowlist.clone(), self.time_window.clone());
        let guard = Guard::new(&Self { ip_allowlist, time_window, ..Self::default() });
        guard.failures(&Facts::new(context)).is_empty()
    }
}
