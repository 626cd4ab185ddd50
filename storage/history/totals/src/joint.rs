//! Joint totals: one row for each combination of kind, basis, attributes and tags that occurs in a span. A row names its
//! values by their indexes in the part's dictionary.

use indexmap::{IndexMap, IndexSet};
use only1mcp_domain::time::TimestampMs;

use crate::breakdown::{Condition, write_key};
use crate::dimension::{Attribute, Calendar, Dimension};
use crate::part::{Class, EXPIRED_BASIS, Layer, Part, Row, Selected, Table};
use crate::posting::Posting;
use crate::sums::{Sums, TotalsError};

const TABLE: &str = "joint";

/// The index of a class, and the codes of the kind, the basis, [`Attribute::ALL`] and the tags that the class names.
/// In [`Layer::Sessions`], that of the session follows.
type RowKey = (usize, Vec<u64>);

/// The joint totals of a part that is being computed.
#[derive(Default)]
pub(crate) struct JointRows {
    values: IndexSet<String>,
    rows: IndexMap<RowKey, Sums>,
    /// Reused for lookups, so that only a new row allocates.
    probe: RowKey,
}

impl JointRows {
    /// Adds a record to its row. Returns the bytes of memory that this took.
    pub(crate) fn add(
        &mut self,
        layer: Layer,
        class: usize,
        posting: Posting<'_>,
        sums: &Sums,
    ) -> Result<usize, TotalsError> {
        let (record, cost) = (posting.record, posting.call());
        let attributes = Attribute::ALL.map(|attribute| attribute.key(&record.tenant, cost));
        let tags = cost.into_iter().flat_map(|cost| cost.tags.values()).map(String::as_str);
        let session = (layer == Layer::Sessions).then(|| Attribute::Session.key(&record.tenant, cost));
        let mut bytes = 0;
        self.probe.0 = class;
        self.probe.1.clear();
        for value in [record.kind.text(), posting.basis().code()]
            .into_iter()
            .chain(attributes.iter().map(|key| &**key))
            .chain(tags)
            .chain(session.as_deref())
        {
            let code = self.values.get_index_of(value).unwrap_or_else(|| {
                bytes += size_of::<String>() + 24 + value.len();
                self.values.insert_full(value.to_owned()).0
            });
            self.probe.1.push(code as u64);
        }
        if let Some(row) = self.rows.get_mut(&self.probe) {
            return row.add(sums).map(|()| bytes);
        }
        self.rows.insert(self.probe.clone(), *sums);
        Ok(bytes + size_of::<(RowKey, Sums)>() + 24 + size_of_val(self.probe.1.as_slice()))
    }

    pub(crate) fn store_in(self, part: &mut Part) {
        if self.rows.is_empty() {
            return;
        }
        let rows =
            self.rows.into_iter().map(|((class, codes), sums)| Row::new(class, String::new(), codes, &sums));
        part.tables.push(Table::new(TABLE.to_owned(), rows));
        part.values = self.values.into_iter().collect();
    }
}

/// Where the rows of a part have the value of a dimension.
enum Column<'a> {
    /// All rows have this value.
    Fixed(String),
    Kind,
    Basis,
    /// A position in [`Attribute::ALL`].
    Attribute(usize),
    Tag(&'a str),
    Session,
}

impl<'a> Column<'a> {
    /// `at` is a time in the span. The span must not reach into two days or months of the dimension.
    fn of(dimension: Dimension<'a>, at: TimestampMs) -> Result<Self, TotalsError> {
        Ok(match dimension {
            Dimension::None => Self::Fixed(String::new()),
            Dimension::Kind => Self::Kind,
            Dimension::Basis => Self::Basis,
            Dimension::Period { zones, zone, kind } => {
                Self::Fixed(Calendar::default().key(zones, zone, kind, at)?)
            }
            Dimension::Attribute(Attribute::Session) => Self::Session,
            Dimension::Attribute(attribute) => {
                let position = Attribute::ALL.iter().position(|known| *known == attribute);
                Self::Attribute(position.ok_or(TotalsError::Malformed)?)
            }
            Dimension::Tag(tag) => Self::Tag(tag),
        })
    }

    /// Returns `None` if the row is malformed.
    fn value<'p>(
        &'p self,
        part: &'p Part,
        class: &Class,
        row: &Row,
        expired: TimestampMs,
    ) -> Option<&'p str> {
        let position = match self {
            Self::Fixed(value) => return Some(value),
            Self::Kind => 0,
            Self::Basis if !class.has_basis(expired) => return Some(EXPIRED_BASIS.code()),
            Self::Basis => 1,
            Self::Attribute(_) | Self::Tag(_) | Self::Session if !class.is_attributed(expired) => {
                return Some("");
            }
            Self::Attribute(position) => 2 + position,
            Self::Session => 2 + Attribute::ALL.len() + class.tags.len(),
            Self::Tag(tag) => match class.tags.iter().position(|key| key == tag) {
                Some(position) => 2 + Attribute::ALL.len() + position,
                None => return Some(""),
            },
        };
        part.values.get(usize::try_from(*row.codes.get(position)?).ok()?).map(String::as_str)
    }
}

/// The columns by which a report groups and filters the rows of one span.
pub(crate) struct Columns<'a> {
    by: Vec<Column<'a>>,
    filter: Vec<(Column<'a>, &'a str)>,
}

impl<'a> Columns<'a> {
    pub(crate) fn of(
        by: &[Dimension<'a>],
        filter: &[Condition<'a>],
        at: TimestampMs,
    ) -> Result<Self, TotalsError> {
        let filter = filter.iter().map(|one| Ok((Column::of(one.dimension, at)?, one.value)));
        Ok(Self {
            by: by.iter().map(|by| Column::of(*by, at)).collect::<Result<_, _>>()?,
            filter: filter.collect::<Result<_, TotalsError>>()?,
        })
    }

    /// Returns the smallest layer whose joint table has all columns.
    pub(crate) fn layer(&self) -> Layer {
        let mut all = self.by.iter().chain(self.filter.iter().map(|(column, _)| column));
        if all.any(|column| matches!(column, Column::Session)) { Layer::Sessions } else { Layer::Joint }
    }

    /// Returns the only condition and the key of the only group, if the span has no other. The table of the condition's
    /// dimension then has the result, and is much smaller than the joint one.
    pub(crate) fn single_group(&self, filter: &[Condition<'a>]) -> Option<(Condition<'a>, String)> {
        let [condition] = filter else { return None };
        if condition.dimension.is_session()
            || matches!(condition.dimension, Dimension::None | Dimension::Period { .. })
        {
            return None;
        }
        let values = self.by.iter().map(|column| match column {
            Column::Fixed(value) => Some(value.as_str()),
            Column::Kind | Column::Basis | Column::Attribute(_) | Column::Tag(_) | Column::Session => None,
        });
        let mut key = String::new();
        write_key(&mut key, values.collect::<Option<Vec<_>>>()?.into_iter());
        Some((*condition, key))
    }

    /// Returns the keys and sums that count in a report; `None` if a row is malformed.
    pub(crate) fn select(&self, part: &Part, limit: &str, expired: TimestampMs) -> Option<Vec<Selected>> {
        let mut groups: IndexMap<(String, Option<u64>), Sums> = IndexMap::new();
        let (mut key, mut values) = ((String::new(), None), Vec::new());
        part.visit_rows(TABLE, limit, |class, row| {
            for (column, wanted) in &self.filter {
                if column.value(part, class, &row, expired)? != *wanted {
                    return Some(());
                }
            }
            values.clear();
            for column in &self.by {
                values.push(column.value(part, class, &row, expired)?);
            }
            write_key(&mut key.0, values.iter());
            key.1 = class.corrected_ms;
            let sums = class.sums(&row, expired)?;
            if let Some(group) = groups.get_mut(&key) {
                return group.add(&sums).ok();
            }
            groups.insert(key.clone(), sums);
            Some(())
        })?;
        Some(
            groups
                .into_iter()
                .map(|((key, corrected_ms), sums)| Selected { key, sums, corrected_ms })
                .collect(),
        )
    }
}
