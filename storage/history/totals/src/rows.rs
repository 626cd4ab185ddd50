//! The rows of a part in memory. Records and the rows of stored parts are added to them.

use foldhash::fast::RandomState;
use indexmap::{IndexMap, IndexSet};
use prost::Message as _;

use crate::history::Source;
use crate::joint::JOINT_TABLE;
use crate::part::{Class, Part, Row, Table};
use crate::sums::{Sums, TotalsError};

/// The memory of an entry of a hash table, without its key and value.
const SLOT_BYTES: usize = 24;
const ROWS_PER_YIELD: usize = 2_048;

/// The index of a class, and either the key of a group or the codes of joint totals.
type RowKey = (usize, String, Vec<u64>);

#[derive(Default)]
pub(crate) struct Rows {
    pub(crate) count: usize,
    /// About how much memory they take.
    pub(crate) bytes: usize,
    classes: IndexSet<Class, RandomState>,
    plain_class: Option<usize>,
    values: IndexSet<String, RandomState>,
    tables: IndexMap<String, IndexMap<RowKey, Sums, RandomState>, RandomState>,
    /// Reused for lookups, so that only a new row allocates.
    probe: RowKey,
}

impl Rows {
    /// Returns the index of a class.
    pub(crate) fn class(&mut self, class: &Class) -> usize {
        self.classes.get_index_of(class).unwrap_or_else(|| {
            let texts = class.limits.iter().chain(&class.tags);
            self.bytes +=
                size_of::<Class>() + texts.map(|text| size_of::<String>() + text.len()).sum::<usize>();
            self.classes.insert_full(class.clone()).0
        })
    }

    /// Returns the index of the class of rows that only count in reports without a limit.
    pub(crate) fn plain_class(&mut self) -> usize {
        let index = self
            .plain_class
            .unwrap_or_else(|| self.class(&Class { limits: vec![String::new()], ..Class::default() }));
        *self.plain_class.insert(index)
    }

    fn code(&mut self, value: &str) -> u64 {
        self.values.get_index_of(value).unwrap_or_else(|| {
            self.bytes += size_of::<String>() + SLOT_BYTES + value.len();
            self.values.insert_full(value.to_owned()).0
        }) as u64
    }

    pub(crate) fn add_keyed(
        &mut self,
        table: &str,
        class: usize,
        key: &str,
        sums: &Sums,
    ) -> Result<(), TotalsError> {
        self.set_probe(class, key);
        self.add_at_probe(table, sums)
    }

    pub(crate) fn add_joint<'v>(
        &mut self,
        class: usize,
        values: impl Iterator<Item = &'v str>,
        sums: &Sums,
    ) -> Result<(), TotalsError> {
        self.set_probe(class, "");
        for value in values {
            let code = self.code(value);
            self.probe.2.push(code);
        }
        self.add_at_probe(JOINT_TABLE, sums)
    }

    fn set_probe(&mut self, class: usize, key: &str) {
        self.probe.0 = class;
        key.clone_into(&mut self.probe.1);
        self.probe.2.clear();
    }

    fn add_at_probe(&mut self, table: &str, sums: &Sums) -> Result<(), TotalsError> {
        let rows = match self.tables.get_mut(table) {
            Some(rows) => rows,
            None => self.tables.entry(table.to_owned()).or_default(),
        };
        if let Some(row) = rows.get_mut(&self.probe) {
            return row.add(sums);
        }
        self.count += 1;
        self.bytes += size_of::<(RowKey, Sums)>()
            + SLOT_BYTES
            + self.probe.1.len()
            + size_of_val(self.probe.2.as_slice());
        rows.insert(self.probe.clone(), *sums);
        Ok(())
    }

    /// Adds the rows of a part of later records. Returns `None` if it is malformed; some of its rows are then added.
    pub(crate) async fn merge(&mut self, part: &Part, source: &impl Source) -> Option<()> {
        let classes: Vec<usize> = part.classes.iter().map(|class| self.class(class)).collect();
        let codes: Vec<u64> = part.values.iter().map(|value| self.code(value)).collect();
        for table in &part.tables {
            let mut rest: &[u8] = &table.rows;
            while !rest.is_empty() {
                self.merge_some(&table.name, &mut rest, &classes, &codes)?;
                source.yield_now().await;
            }
        }
        Some(())
    }

    fn merge_some(&mut self, table: &str, rest: &mut &[u8], classes: &[usize], codes: &[u64]) -> Option<()> {
        let mut row = Row::default();
        for _ in 0..ROWS_PER_YIELD {
            if rest.is_empty() {
                break;
            }
            row.read_next(rest)?;
            self.set_probe(*classes.get(usize::try_from(row.class).ok()?)?, &row.key);
            for code in &row.codes {
                self.probe.2.push(*codes.get(usize::try_from(*code).ok()?)?);
            }
            self.add_at_probe(table, &row.sums()?).ok()?;
        }
        Some(())
    }

    pub(crate) async fn store_in(self, part: &mut Part, source: &impl Source) -> Result<(), TotalsError> {
        part.classes = self.classes.into_iter().collect();
        part.values = self.values.into_iter().collect();
        for (name, rows) in self.tables {
            let (mut rows, mut bytes) = (rows.into_iter(), Vec::new());
            while !rows.as_slice().is_empty() {
                encode_some(&mut rows, &mut bytes)?;
                source.yield_now().await;
            }
            part.tables.push(Table { name, rows: bytes.into() });
        }
        Ok(())
    }
}

fn encode_some(
    rows: &mut indexmap::map::IntoIter<RowKey, Sums>,
    bytes: &mut Vec<u8>,
) -> Result<(), TotalsError> {
    rows.take(ROWS_PER_YIELD).try_for_each(|((class, key, codes), sums)| {
        Row::new(class, key, codes, &sums).encode_length_delimited(bytes).map_err(|_| TotalsError::Malformed)
    })
}
