//! Configures DataFusion for one query: its functions, memory and tables. There are no table functions and no file
//! formats, and nothing spills to disk.

use std::collections::BTreeMap;
use std::sync::Arc;

use datafusion::arrow::temporal_conversions::timestamp_ms_to_datetime;
use datafusion::catalog::view::ViewTable;
use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::execution::disk_manager::{DiskManagerBuilder, DiskManagerMode};
use datafusion::execution::runtime_env::RuntimeEnvBuilder;
use datafusion::execution::{SessionState, SessionStateBuilder, SessionStateDefaults};
use datafusion::optimizer::optimizer::Optimizer;
use datafusion::prelude::SessionConfig;
use datafusion::sql::parser::Statement;
use only1mcp_tables::TABLES;

use crate::arithmetic::CheckedArithmetic;
use crate::channel::Channel;
use crate::table::NodeTable;
use crate::{json, json_agg, statement, sum};

pub(crate) fn new(now_ms: u64, memory_bytes: usize) -> Result<SessionState> {
    let mut config = SessionConfig::new().with_target_partitions(1);
    // A literal such as 1.1 must not turn money into a float.
    config.options_mut().set("datafusion.sql_parser.parse_float_as_decimal", "true")?;
    config.options_mut().set("datafusion.execution.enable_recursive_ctes", "false")?;
    let runtime = RuntimeEnvBuilder::new()
        .with_memory_limit(memory_bytes, 1.0)
        .with_disk_manager_builder(DiskManagerBuilder::default().with_mode(DiskManagerMode::Disabled))
        .build_arc()?;
    let mut planners = SessionStateDefaults::default_expr_planners();
    planners.push(Arc::new(CheckedArithmetic));
    planners.push(Arc::new(json::MemberOperator));
    let mut scalars = SessionStateDefaults::default_scalar_functions();
    scalars.push(Arc::new(json::build_object()));
    let mut aggregates = SessionStateDefaults::default_aggregate_functions();
    aggregates.retain(|function| function.name() != "sum");
    aggregates.extend([sum::widening(), json_agg::aggregate()].map(Arc::new));
    let mut rules = Optimizer::new().rules;
    // It turns a sum into a sum of sums after types are settled, which the widening `sum` does not allow.
    rules.retain(|rule| rule.name() != "single_distinct_aggregation_to_group_by");
    let mut state = SessionStateBuilder::new()
        .with_optimizer_rules(rules)
        .with_config(config)
        .with_runtime_env(runtime)
        .with_expr_planners(planners)
        .with_scalar_functions(scalars)
        .with_aggregate_functions(aggregates)
        .with_window_functions(SessionStateDefaults::default_window_functions())
        .build();
    state.mark_start_execution();
    let now = i64::try_from(now_ms).ok().and_then(timestamp_ms_to_datetime);
    state.execution_props_mut().query_execution_start_time = now.map(|now| now.and_utc());
    Ok(state)
}

/// Registers all tables, and the views that the statement names.
pub(crate) async fn add_tables(
    state: &SessionState,
    statement: &Statement,
    channel: &Arc<Channel>,
) -> Result<()> {
    for table in TABLES.into_iter().filter(|table| table.view.is_none()) {
        let provider = Arc::new(NodeTable::new(table, channel.clone()));
        state.schema_for_ref(table.name)?.register_table(table.name.to_owned(), provider)?;
    }
    for reference in state.resolve_table_references(statement)? {
        let Some(table) = only1mcp_tables::table(reference.table()) else {
            let known = TABLES.map(|table| table.name).join(", ");
            return plan_err!("there is no table {reference}; the tables are {known}");
        };
        let schema = state.schema_for_ref(table.name)?;
        if let Some(definition) = table.view.filter(|_| !schema.table_exist(table.name)) {
            let plan = state.statement_to_plan(statement::parse(&definition(), &BTreeMap::new())?).await?;
            schema.register_table(table.name.to_owned(), Arc::new(ViewTable::new(plan, None)))?;
        }
    }
    Ok(())
}
