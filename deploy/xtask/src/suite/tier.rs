//! The tiers of the test suite. The prefix of a test's name decides which tier it belongs to.

/// A selection of tests that one invocation of the test runner executes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tier {
    /// Tests without a prefix. CI runs these.
    Default,
    /// `extended_*`.
    Extended,
    /// `faults_*` without `faults_soak_*`. They need root, and are `#[ignore]`d so that a plain `cargo test` passes.
    Faults,
}

impl Tier {
    /// The tier's name, which is also that of its profile in `.config/nextest.toml`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Default => "default",
            Self::Extended => "extended",
            Self::Faults => "faults",
        }
    }

    /// The arguments that select the tier in a binary built by `cargo test`.
    pub fn libtest_filter(self) -> &'static [&'static str] {
        match self {
            Self::Default => &["--skip", "::extended_"],
            Self::Extended => &["::extended_"],
            Self::Faults => &["--ignored", "::faults_", "--skip", "::faults_soak_", "--test-threads", "1"],
        }
    }
}
