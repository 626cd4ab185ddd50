//! A table whose rows come from the node.

use std::sync::Arc;

use async_trait::async_trait;
use datafusion::arrow::array::RecordBatch;
use datafusion::arrow::datatypes::{Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::error::Result;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::{Expr, TableProviderFilterPushDown, TableType};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::streaming::{PartitionStream, StreamingTableExec};
use only1mcp_tables::costs::COUNT_COLUMN;
use only1mcp_tables::protocol::{Event, NextBatch, Scan};
use only1mcp_tables::{COST_RECORDS, Table, Type};

use crate::arrays;
use crate::channel::Channel;
use crate::conditions::{Period, equality};
use crate::prefetch::Prefetch;

#[derive(Debug)]
pub(crate) struct NodeTable {
    table: &'static Table,
    schema: SchemaRef,
    channel: Arc<Channel>,
    /// Set if rows may be summaries of records within this period.
    summary_period: Option<Period>,
}

impl NodeTable {
    pub(crate) fn new(table: &'static Table, channel: Arc<Channel>) -> Self {
        Self { table, schema: schema(table, &[]), channel, summary_period: None }
    }

    /// Returns `cost_records` with rows that may stand for several records, and a column with their number.
    pub(crate) fn summarized_costs(period: Period, channel: Arc<Channel>) -> Self {
        let schema = schema(&COST_RECORDS, &[(COUNT_COLUMN, Type::Bigint)]);
        Self { table: &COST_RECORDS, schema, channel, summary_period: Some(period) }
    }
}

fn schema(table: &Table, further: &[(&'static str, Type)]) -> SchemaRef {
    let columns =
        table.columns.iter().map(|column| (column.name, column.kind)).chain(further.iter().copied());
    Arc::new(Schema::new(columns.map(|(name, kind)| arrays::field(name, kind)).collect::<Vec<_>>()))
}

#[async_trait]
impl TableProvider for NodeTable {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        let support = |filter: &&Expr| match Period::of(filter).is_some() || equality(filter).is_some() {
            true => TableProviderFilterPushDown::Inexact,
            false => TableProviderFilterPushDown::Unsupported,
        };
        Ok(filters.iter().map(support).collect())
    }

    async fn scan(
        &self,
        _: &dyn Session,
        projection: Option<&[usize]>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let schema = match projection {
            Some(columns) => Arc::new(self.schema.project(columns)?),
            None => self.schema.clone(),
        };
        let period =
            filters.iter().filter_map(Period::of).chain(self.summary_period).fold(Period::ALL, Period::and);
        let scan = Scan {
            id: 0,
            table: self.table.name.to_owned(),
            columns: schema.fields().iter().map(|field| field.name().clone()).collect(),
            from_ms: period.from_ms,
            to_ms: period.to_ms,
            equals: filters.iter().filter_map(equality).collect(),
            allows_summaries: self.summary_period.is_some(),
        };
        let source: Arc<dyn PartitionStream> =
            Arc::new(ScanSource { schema: schema.clone(), channel: self.channel.clone(), scan });
        Ok(Arc::new(StreamingTableExec::try_new(schema, vec![source], None, [], false, limit)?))
    }
}

#[derive(Debug)]
struct ScanSource {
    schema: SchemaRef,
    channel: Arc<Channel>,
    scan: Scan,
}

impl PartitionStream for ScanSource {
    fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    fn execute(&self, _: Arc<TaskContext>) -> SendableRecordBatchStream {
        let id = self.channel.new_scan_id();
        let unopened = Some(Scan { id, ..self.scan.clone() });
        let mut reader = ScanReader {
            schema: self.schema.clone(),
            channel: self.channel.clone(),
            id,
            unopened,
            is_open: false,
        };
        let batches = futures_util::stream::iter(Prefetch::new(self.channel.clone(), move || reader.read()));
        Box::pin(RecordBatchStreamAdapter::new(self.schema.clone(), batches))
    }
}

/// A scan is opened by its first read, so that one whose turn has not come takes nothing from the node.
struct ScanReader {
    schema: SchemaRef,
    channel: Arc<Channel>,
    id: u32,
    unopened: Option<Scan>,
    is_open: bool,
}

impl ScanReader {
    fn read(&mut self) -> Result<Option<RecordBatch>> {
        if let Some(scan) = self.unopened.take() {
            self.channel.send(Event::Open(scan))?;
            self.is_open = true;
        }
        if !self.is_open {
            return Ok(None);
        }
        let NextBatch { batch } = self.channel.next_batch(self.id)?;
        self.is_open = batch.is_some();
        batch.map(|batch| arrays::record_batch(&self.schema, &batch)).transpose()
    }
}

impl Drop for ScanReader {
    fn drop(&mut self) {
        if self.is_open {
            // If the node is gone, so is the scan.
            let _ = self.channel.send(Event::Close(self.id));
        }
    }
}
