//! Configures DataFusion for one query. It has no functions, tables or file formats of its own, and nothing spills to disk.

use datafusion::error::Result;
use datafusion::execution::disk_manager::{DiskManagerBuilder, DiskManagerMode};
use datafusion::execution::runtime_env::RuntimeEnvBuilder;
use datafusion::execution::{SessionState, SessionStateBuilder};
use datafusion::optimizer::optimizer::Optimizer;
use datafusion::prelude::SessionConfig;

const DISABLED_RULES: &[&str] = &[
    // It turns a sum into a sum of sums after types are settled, which the widening `sum` does not allow.
    "single_distinct_aggregation_to_group_by",
];

pub(crate) fn new(memory_bytes: usize) -> Result<SessionState> {
    let mut config = SessionConfig::new().with_target_partitions(1);
    // The check fails where the optimizer finds that a column cannot be NULL.
    config.options_mut().execution.skip_physical_aggregate_schema_check = true;
    let runtime = RuntimeEnvBuilder::new()
        .with_memory_limit(memory_bytes, 1.0)
        .with_disk_manager_builder(DiskManagerBuilder::default().with_mode(DiskManagerMode::Disabled))
        .build_arc()?;
    let mut rules = Optimizer::new().rules;
    rules.retain(|rule| !DISABLED_RULES.contains(&rule.name()));
    Ok(SessionStateBuilder::new()
        .with_optimizer_rules(rules)
        .with_config(config)
        .with_runtime_env(runtime)
        .build())
}
