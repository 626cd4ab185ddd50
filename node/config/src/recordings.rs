//! The `recordings` section of `node.yaml`.

use serde::{Deserialize, Serialize};

/// The disk space for the recorded content of calls. Every node keeps all recordings, so give all the same limits.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordingsConfig {
    /// The node stops storing recordings once they reach this size.
    #[serde(default = "default_bytes_max")]
    pub bytes_max: u64,
    /// The node stops recording a tenant's calls once its recordings reach this size.
    #[serde(default = "default_tenant_bytes_max")]
    pub tenant_bytes_max: u64,
}

fn default_bytes_max() -> u64 {
    8 << 30
}

fn default_tenant_bytes_max() -> u64 {
    4 << 30
}

impl Default for RecordingsConfig {
    fn default() -> Self {
        Self { bytes_max: default_bytes_max(), tenant_bytes_max: default_tenant_bytes_max() }
    }
}

impl RecordingsConfig {
    pub(super) fn check(&self, refuse: &mut impl FnMut(bool, &'static str, &str)) {
        refuse(self.bytes_max == 0, "recordings.bytes_max", "must be at least 1");
        refuse(self.tenant_bytes_max == 0, "recordings.tenant_bytes_max", "must be at least 1");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_must_be_positive() {
        let refused = |bytes_max, tenant_bytes_max| {
            let mut fields = Vec::new();
            let config = RecordingsConfig { bytes_max, tenant_bytes_max };
            config.check(&mut |wrong, field, _| fields.extend(wrong.then_some(field)));
            fields
        };
        assert!(refused(1, 1).is_empty());
        assert_eq!(refused(0, 0), ["recordings.bytes_max", "recordings.tenant_bytes_max"]);
    }
}
