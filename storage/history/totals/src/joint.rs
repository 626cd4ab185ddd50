//! Joint totals: one row for each combination of kind, basis, groups, attributes and tags that occurs in a span. A row
//! names its values by their indexes in the part's dictionary.

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use only1mcp_domain::time::TimestampMs;

use crate::breakdown::{Condition, write_key};
use crate::dimension::{Attribute, Calendar, Dimension};
use crate::part::{Class, EXPIRED_BASIS, Layer, Part, Row, Selected};
use crate::sums::{Sums, TotalsError};

/// Its rows have the codes of the kind, the basis, the caller's groups, [`Attribute::ALL`] and the tags that the class names.
/// In [`Layer::Sessions`], that of the session follows, and in [`Layer::Runs`] all of [`Attribute::UNBOUNDED`].
pub(crate) const JOINT_TABLE: &str = "joint";
const FIRST_ATTRIBUTE: usize = 3;

/// Returns the smallest layer that has all dimensions.
pub(crate) fn layer(by: &[Dimension<'_>], filter: &[Condition<'_>]) -> Layer {
    let mut named = by.iter().chain(filter.iter().map(|one| &one.dimension));
    if named.clone().any(|one| one.is_run()) {
        return Layer::Runs;
    }
    if named.any(|one| one.is_session()) {
        return Layer::Sessions;
    }
    only_condition(by, filter).map_or(Layer::Joint, |_| Layer::Single)
}

/// Returns the only condition, if a part has only one group. The table of the condition's dimension then has the
/// result, and is much smaller than the joint one.
pub(crate) fn only_condition<'a>(by: &[Dimension<'a>], filter: &[Condition<'a>]) -> Option<Condition<'a>> {
    let is_fixed = |by: &Dimension<'_>| matches!(by, Dimension::None | Dimension::Period { .. });
    let [only] = filter else { return None };
    (by.iter().all(is_fixed) && !is_fixed(&only.dimension) && !only.dimension.is_unbounded()).then_some(*only)
}

/// Where the rows of a part have the value of a dimension.
enum Column<'a> {
    /// All rows have this value.
    Fixed(String),
    Kind,
    Basis,
    CallerGroups,
    /// A position in [`Attribute::ALL`].
    Attribute(usize),
    Tag(&'a str),
    /// A position in [`Attribute::UNBOUNDED`].
    Unbounded(usize),
}

impl<'a> Column<'a> {
    /// `at` is a time in the span. The span must not reach into two days or months of the dimension.
    fn of(dimension: Dimension<'a>, at: TimestampMs) -> Result<Self, TotalsError> {
        Ok(match dimension {
            Dimension::None => Self::Fixed(String::new()),
            Dimension::Kind => Self::Kind,
            Dimension::Basis => Self::Basis,
            Dimension::CallerGroup(_) => Self::CallerGroups,
            Dimension::Period { zones, zone, kind } => {
                Self::Fixed(Calendar::default().key(zones, zone, kind, at)?)
            }
            Dimension::Attribute(attribute) => {
                let position = |among: &[Attribute]| among.iter().position(|known| *known == attribute);
                let unbounded = position(&Attribute::UNBOUNDED).map(Self::Unbounded);
                position(&Attribute::ALL).map(Self::Attribute).or(unbounded).ok_or(TotalsError::Malformed)?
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
            _ if !class.is_attributed(expired) => return Some(""),
            Self::CallerGroups => 2,
            Self::Attribute(position) => FIRST_ATTRIBUTE + position,
            Self::Unbounded(position) => FIRST_ATTRIBUTE + Attribute::ALL.len() + class.tags.len() + position,
            Self::Tag(tag) => match class.tags.iter().position(|key| key == tag) {
                Some(position) => FIRST_ATTRIBUTE + Attribute::ALL.len() + position,
                None => return Some(""),
            },
        };
        part.values.get(usize::try_from(*row.codes.get(position)?).ok()?).map(String::as_str)
    }
}

/// The columns by which a report groups and filters the rows of one span.
pub(crate) struct Columns<'a> {
    by: Vec<Column<'a>>,
    filter: Vec<(Column<'a>, Condition<'a>)>,
}

impl<'a> Columns<'a> {
    pub(crate) fn of(
        by: &[Dimension<'a>],
        filter: &[Condition<'a>],
        at: TimestampMs,
    ) -> Result<Self, TotalsError> {
        let filter = filter.iter().map(|one| Ok((Column::of(one.tested(), at)?, *one)));
        Ok(Self {
            by: by.iter().map(|by| Column::of(*by, at)).collect::<Result<_, _>>()?,
            filter: filter.collect::<Result<_, TotalsError>>()?,
        })
    }

    /// Like [`Self::select`], for the [`only_condition`] and a part of [`Layer::Single`].
    pub(crate) fn select_single(
        &self,
        condition: Condition<'_>,
        part: &Part,
        limit: &str,
        expired: TimestampMs,
    ) -> Option<Vec<Selected>> {
        let values = self.by.iter().map(|column| match column {
            Column::Fixed(value) => Some(value.as_str()),
            _ => None,
        });
        let mut key = String::new();
        write_key(&mut key, values.collect::<Option<Vec<_>>>()?.into_iter());
        let rows = part.select(condition.dimension, limit, expired)?.into_iter();
        Some(
            rows.filter(|row| row.key == condition.value)
                .map(|row| Selected { key: key.clone(), ..row })
                .collect(),
        )
    }

    /// Returns the keys and sums that count in a report; `None` if a row is malformed.
    pub(crate) fn select(&self, part: &Part, limit: &str, expired: TimestampMs) -> Option<Vec<Selected>> {
        let is_absent = |(column, wanted): &(Column<'_>, Condition<'_>)| {
            !matches!(column, Column::Fixed(_) | Column::Kind | Column::Basis)
                && !wanted.value.is_empty()
                && part.values.iter().all(|value| !wanted.accepts(value))
        };
        if self.filter.iter().any(is_absent) {
            return Some(Vec::new());
        }
        let mut groups: IndexMap<(String, Option<u64>, String), Sums, RandomState> = IndexMap::default();
        let (mut key, mut values) = ((String::new(), None, String::new()), Vec::new());
        part.visit_rows(JOINT_TABLE, limit, |class, row| {
            for (column, wanted) in &self.filter {
                if !wanted.accepts(column.value(part, class, row, expired)?) {
                    return Some(());
                }
            }
            values.clear();
            for column in &self.by {
                values.push(column.value(part, class, row, expired)?);
            }
            write_key(&mut key.0, values.iter());
            key.1 = class.corrected_ms;
            key.2.clone_from(&class.correction);
            match groups.get_mut(&key) {
                Some(group) => class.add_to(group, row, expired),
                None => class.add_to(groups.entry(key.clone()).or_default(), row, expired),
            }
        })?;
        Some(
            groups
                .into_iter()
                .map(|((key, corrected_ms, correction), sums)| Selected {
                    key,
                    sums,
                    corrected_ms,
                    correction,
                })
                .collect(),
        )
    }
}
