//! Selects the rows of a scan from the columns of one segment, independently of all others.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use only1mcp_domain::erasable;
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::model::Rewinds;

use super::field::Field;
use super::output::{Input, Output, TrailTable};
use super::reader::{TenantColumns, TrailColumns};
use crate::protocol::Scan;
use crate::{Batch, Malformed, Type, Value, Vector};

/// What a scan of `calls`, `audit_log` or `findings` reads.
pub struct ScanPlan {
    pub(super) table: TrailTable,
    pub tenant: TenantId,
    period_ms: Range<u64>,
    outputs: Vec<Output>,
    /// Ascending, so those of the admission come first.
    pub(super) inputs: Vec<Input>,
    equals: Vec<(Input, String)>,
    call: Option<CallId>,
}

/// The first inputs of one row. Only calls that span segments are kept in this form.
pub(super) type Values = Vec<Value<'static>>;

/// What one segment contributes to a scan.
#[derive(Default)]
pub struct Selection {
    /// The rows that need no other segment.
    pub(super) batch: Batch,
    /// Admissions without a completion, with the inputs of the admission.
    pub(super) open: Vec<(CallId, Values)>,
    /// Rows whose admission is missing, with all inputs.
    pub(super) continued: Vec<(CallId, Values)>,
    /// All calls of earlier segments that end here, selected or not.
    pub(super) ended: Vec<CallId>,
    /// Whether all its events are after the period.
    pub is_past: bool,
}

/// Rows of a stored column. A range is selected without copying.
enum Rows {
    Range(Range<usize>),
    List(Vec<usize>),
}

/// Rows of events, and in `findings` the row of each finding.
type EventRows = (Vec<usize>, Vec<usize>);

/// Which events meet some conditions. `None`: all.
#[derive(Default)]
struct Mask(Option<Vec<bool>>);

impl Rows {
    fn count(&self) -> usize {
        match self {
            Self::Range(rows) => rows.len(),
            Self::List(rows) => rows.len(),
        }
    }

    fn shifted(&self, by: usize) -> Self {
        match self {
            Self::Range(rows) => Self::Range(rows.start + by..rows.end + by),
            Self::List(rows) => Self::List(rows.iter().map(|row| row + by).collect()),
        }
    }

    fn of(&self, vector: &Vector) -> Result<Vector, Malformed> {
        match self {
            Self::Range(rows) => vector.slice(rows.clone()),
            Self::List(rows) => pick(vector, rows),
        }
    }
}

impl Mask {
    fn and(&mut self, mut rows: Vec<bool>) {
        rows.iter_mut().zip(self.0.iter().flatten()).for_each(|(row, before)| *row &= before);
        self.0 = Some(rows);
    }

    fn has(&self, row: usize) -> bool {
        self.0.as_ref().is_none_or(|rows| rows.get(row) == Some(&true))
    }
}

impl ScanPlan {
    /// Returns `None` unless the column files have the table and all columns of the scan.
    pub fn new(tenant: &TenantId, scan: &Scan) -> Option<Self> {
        let schema = crate::table(&scan.table)?;
        let table = TrailTable::of(schema)?;
        let output = |name: &String| schema.position(name).and_then(|_| table.output(name));
        let outputs: Vec<Output> = scan.columns.iter().map(output).collect::<Option<_>>()?;
        let inputs: BTreeSet<Input> = outputs.iter().flat_map(|output| output.inputs()).collect();
        let equals = schema.columns.iter().filter(|column| column.kind == Type::Text).filter_map(|column| {
            let text = scan.equals.get(column.name)?;
            Some((table.output(column.name)?.tested_input(text)?, text.clone()))
        });
        Some(Self {
            table,
            tenant: tenant.clone(),
            period_ms: scan.from_ms..scan.to_ms,
            outputs,
            inputs: inputs.into_iter().collect(),
            equals: equals.collect(),
            call: scan.equals.get("call_id").and_then(|id| CallId::parse_hex(id)),
        })
    }

    /// Selects exactly the period. Some rows that fail the other conditions may remain.
    pub fn select(&self, columns: &TrailColumns, rewinds: &Rewinds) -> Result<Selection, Malformed> {
        let Some((oldest_ms, newest_ms)) = columns.times_ms(rewinds) else { return Ok(Selection::default()) };
        let is_past = oldest_ms >= self.period_ms.end;
        let Some(mut events) = columns.tenant(self.tenant.as_str())? else {
            return Ok(Selection { is_past, ..Selection::default() });
        };
        if columns.is_rewound(rewinds) {
            events.correct_times(rewinds)?;
        }
        let (mut of_admission, mut own) = (Mask::default(), Mask::default());
        let timed = if self.table == TrailTable::Calls { &mut of_admission } else { &mut own };
        if is_past || newest_ms < self.period_ms.start {
            timed.and(vec![false; events.count()]);
        } else {
            if !self.period_ms.contains(&oldest_ms) || !self.period_ms.contains(&newest_ms) {
                let period = i128::from(self.period_ms.start)..self.period_ms.end.into();
                let is_within = |at: Option<i128>| at.is_some_and(|at| period.contains(&at));
                timed.and(events.vector(Field::Time)?.map(events.count(), is_within)?);
            }
            for (input, text) in &self.equals {
                let mask = if input.is_own() { &mut own } else { &mut of_admission };
                mask.and(events.equals(input.field(), text)?);
            }
        }
        let selection = match self.table {
            TrailTable::Calls => self.select_calls(&events, &of_admission, &own)?,
            TrailTable::Events | TrailTable::Findings => self.select_events(&events, &of_admission, &own)?,
        };
        let ended = events.continued().map(|row| events.call_at(row)).collect::<Result<_, _>>()?;
        Ok(Selection { ended, is_past, ..selection })
    }

    fn select_calls(
        &self,
        events: &TenantColumns,
        of_admission: &Mask,
        own: &Mask,
    ) -> Result<Selection, Malformed> {
        let (paired, offset) = (0..events.open().start, events.completions().start);
        let admissions = match (&of_admission.0, &own.0) {
            (None, None) => Rows::Range(paired),
            _ => Rows::List(paired.filter(|row| of_admission.has(*row) && own.has(row + offset)).collect()),
        };
        let completions = admissions.shifted(offset);
        let rows = |input: Input| if input.is_own() { &completions } else { &admissions };
        let open: Vec<usize> = events.open().filter(|row| of_admission.has(*row)).collect();
        let continued = self.of_wanted_calls(events, events.continued());
        let ends = values(&self.inputs, continued.len(), |input| match input {
            Input::Own(field) => events.vector(field)?.take(&continued),
            Input::Admission(_) => Ok(Vector::constant(crate::NULL)),
        })?;
        Ok(Selection {
            batch: self.batch(admissions.count(), |input| rows(input).of(&events.vector(input.field())?))?,
            open: with_calls(events, &open, self.admissions(events, &open)?)?,
            continued: with_calls(events, &continued, ends)?,
            ..Selection::default()
        })
    }

    fn select_events(
        &self,
        events: &TenantColumns,
        of_admission: &Mask,
        own: &Mask,
    ) -> Result<Selection, Malformed> {
        let needs_admissions = !self.admission_inputs().is_empty();
        let deferred = if needs_admissions { events.continued() } else { 0..0 };
        let [here, later] = self.partition_events(events, of_admission, own, deferred)?;
        let take = |field: Field, (rows, positions): &EventRows| {
            pick(&events.vector(field)?, if field.is_of_findings() { positions } else { rows })
        };
        let open = self.of_wanted_calls(events, if needs_admissions { events.open() } else { 0..0 });
        let ends = values(&self.inputs, later.0.len(), |input| take(input.field(), &later))?;
        Ok(Selection {
            batch: self.batch(here.0.len(), |input| take(input.field(), &here))?,
            open: with_calls(events, &open, self.admissions(events, &open)?)?,
            continued: with_calls(events, &later.0, ends)?,
            ..Selection::default()
        })
    }

    /// Returns the selected events outside of `deferred`, and those within.
    fn partition_events(
        &self,
        events: &TenantColumns,
        of_admission: &Mask,
        own: &Mask,
        deferred: Range<usize>,
    ) -> Result<[EventRows; 2], Malformed> {
        let candidates = match self.table {
            TrailTable::Findings => events.finding_events()?,
            _ if self.inputs.iter().any(|input| matches!(input.field(), Field::Index | Field::Time)) => {
                in_chain_order(events)?
            }
            _ if of_admission.0.is_none() && own.0.is_none() => {
                let here = (0..deferred.start).chain(deferred.end..events.count());
                return Ok([(here.collect(), Vec::new()), (deferred.collect(), Vec::new())]);
            }
            _ => (0..events.count()).collect(),
        };
        let ([mut here, mut later], continued) = (<[EventRows; 2]>::default(), events.continued());
        for (position, row) in candidates.into_iter().enumerate().filter(|(_, row)| own.has(*row)) {
            let (rows, positions) = match continued.contains(&row) {
                true if deferred.contains(&row) => &mut later,
                false if !of_admission.has(row) => continue,
                _ => &mut here,
            };
            rows.push(row);
            if self.table == TrailTable::Findings {
                positions.push(position);
            }
        }
        Ok([here, later])
    }

    fn of_wanted_calls(&self, events: &TenantColumns, rows: Range<usize>) -> Vec<usize> {
        rows.filter(|row| self.call.is_none_or(|call| events.call_at(*row) == Ok(call))).collect()
    }

    fn admission_inputs(&self) -> &[Input] {
        self.inputs.split_at(self.inputs.partition_point(|input| !input.is_own())).0
    }

    pub(super) fn admissions(
        &self,
        events: &TenantColumns,
        rows: &[usize],
    ) -> Result<Vec<Values>, Malformed> {
        values(self.admission_inputs(), rows.len(), |input| events.vector(input.field())?.take(rows))
    }

    /// Computes the scan's columns. `read` is called for each input in order, unless there are no rows.
    pub(super) fn batch(
        &self,
        rows: usize,
        mut read: impl FnMut(Input) -> Result<Vector, Malformed>,
    ) -> Result<Batch, Malformed> {
        if rows == 0 {
            return Ok(Batch::default());
        }
        let inputs = self.inputs.iter().map(|input| Ok((*input, read(*input)?)));
        let inputs = inputs.collect::<Result<BTreeMap<_, _>, Malformed>>()?;
        let vectors = self.outputs.iter().map(|output| output.compute(self.tenant.as_str(), rows, &inputs));
        Ok(Batch { rows: rows as u64, vectors: vectors.collect::<Result<_, _>>()? })
    }

    /// Decrypts the erasable texts of a batch, except agent sessions, which some readers must get encrypted.
    pub fn reveal(&self, batch: &mut Batch, decrypt: &dyn Fn(&str) -> String) -> Result<(), Malformed> {
        for (output, vector) in self.outputs.iter().zip(&mut batch.vectors) {
            if matches!(output, Output::Stored(input) if input.field().is_erasable())
                && vector.dictionary.joined().contains(&b'[')
            {
                vector.replace_texts(|text| erasable::is_in(text).then(|| decrypt(text)))?;
            }
        }
        Ok(())
    }
}

/// Removing the unused texts pays only if most are unused.
fn pick(vector: &Vector, rows: &[usize]) -> Result<Vector, Malformed> {
    if rows.len() * 2 < vector.dictionary.len() { vector.take(rows) } else { vector.gather(rows) }
}

fn in_chain_order(events: &TenantColumns) -> Result<Vec<usize>, Malformed> {
    let mut rows: Vec<(u64, usize)> = events.indexes()?.into_iter().zip(0..).collect();
    // The groups are nearly in order, which this sort exploits.
    rows.sort_by_key(|(index, _)| *index);
    Ok(rows.into_iter().map(|(_, row)| row).collect())
}

/// Converts columns to rows.
fn values(
    inputs: &[Input],
    rows: usize,
    read: impl Fn(Input) -> Result<Vector, Malformed>,
) -> Result<Vec<Values>, Malformed> {
    let mut result = vec![Values::new(); rows];
    for input in inputs.iter().filter(|_| rows > 0) {
        let vector = read(*input)?;
        let texts = vector.dictionary.texts()?;
        let text = |number: i128| usize::try_from(number).ok().and_then(|at| texts.get(at).copied());
        for (row, number) in result.iter_mut().zip(vector.map(rows, |number| number)?) {
            row.push(match number {
                None => Value::Null,
                Some(number) if texts.is_empty() => Value::Number(number),
                Some(number) => text(number).ok_or(Malformed)?.to_owned().into(),
            });
        }
    }
    Ok(result)
}

fn with_calls(
    events: &TenantColumns,
    rows: &[usize],
    values: Vec<Values>,
) -> Result<Vec<(CallId, Values)>, Malformed> {
    rows.iter().zip(values).map(|(row, values)| Ok((events.call_at(*row)?, values))).collect()
}
