//! Selects the implementation. A debug build on Linux has both, so that tests can run the portable one.

use std::sync::LazyLock;

use crate::{Platform, test_setting};

const PORTABLE: &str = "ONLY1MCP_TEST_PORTABLE";
static IS_PORTABLE_FORCED: LazyLock<bool> = LazyLock::new(|| test_setting(PORTABLE) == Some(true));

/// Returns the implementation for this system.
#[cfg(target_os = "linux")]
pub fn current() -> &'static dyn Platform {
    #[cfg(debug_assertions)]
    if *IS_PORTABLE_FORCED {
        return &crate::portable::Portable;
    }
    &crate::linux::Linux
}

/// Returns the implementation for this system.
#[cfg(not(target_os = "linux"))]
pub fn current() -> &'static dyn Platform {
    &crate::portable::Portable
}

/// Returns the variable, if any, that a child with a cleared environment needs to select the same implementation.
pub fn child_variable() -> Option<(&'static str, &'static str)> {
    IS_PORTABLE_FORCED.then_some((PORTABLE, "true"))
}
