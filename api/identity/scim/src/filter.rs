//! Evaluates filters, and extracts lookup keys from them so that most searches read one record.
//! Source: RFC 7644, 3.4.2.2.

use std::cmp::Ordering;

use jiff::Timestamp;
use serde_json::Value;

use crate::schema::{Attribute, Path, Type};
use crate::values::{Object, is_nothing, items};

pub(crate) enum Filter {
    All(Vec<Filter>),
    Any(Vec<Filter>),
    Not(Box<Filter>),
    Present(Path),
    Compare(Path, Test, Value),
    /// One and the same item passes the inner filter.
    Within(Path, Box<Filter>),
    /// About an attribute that this kind of resource does not have.
    Never,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Test {
    Is(Ordering),
    IsNot(Ordering),
    Contains,
    Starts,
    Ends,
}

pub(crate) const EQUAL: Test = Test::Is(Ordering::Equal);
pub(crate) const UNEQUAL: Test = Test::IsNot(Ordering::Equal);

impl Filter {
    pub fn matches(&self, value: &Value) -> bool {
        match self {
            Self::All(all) => all.iter().all(|filter| filter.matches(value)),
            Self::Any(any) => any.iter().any(|filter| filter.matches(value)),
            Self::Not(filter) => !filter.matches(value),
            Self::Present(path) => any_at(value, path, &|found| !is_nothing(found) && found != ""),
            Self::Compare(path, UNEQUAL, _) if !any_at(value, path, &|_| true) => true,
            Self::Compare(path, test, wanted) => {
                path.last().is_some_and(|last| any_at(value, path, &|found| test.holds(last, found, wanted)))
            }
            Self::Within(path, filter) => any_at(value, path, &|item| filter.matches(item)),
            Self::Never => false,
        }
    }

    /// Values of which every match must have one in these attributes, if the filter implies that.
    pub fn pinned(&self, names: &[&str]) -> Option<Vec<&str>> {
        match self {
            Self::All(all) => all.iter().find_map(|filter| filter.pinned(names)),
            Self::Any(any) => {
                Some(any.iter().map(|one| one.pinned(names)).collect::<Option<Vec<_>>>()?.concat())
            }
            Self::Compare(path, EQUAL, wanted) if names.contains(&path.first()?.name) => {
                Some(vec![wanted.as_str()?])
            }
            Self::Never => Some(Vec::new()),
            _ => None,
        }
    }

    pub fn reads(&self, name: &str) -> bool {
        match self {
            Self::All(list) | Self::Any(list) => list.iter().any(|filter| filter.reads(name)),
            Self::Not(filter) => filter.reads(name),
            Self::Present(path) | Self::Compare(path, ..) | Self::Within(path, _) => {
                path.first().is_some_and(|first| first.name == name)
            }
            Self::Never => false,
        }
    }

    /// The item that a filter of equalities describes.
    pub fn described(&self) -> Option<Object> {
        match self {
            Self::All(all) => all.iter().try_fold(Object::new(), |mut item, filter| {
                item.extend(filter.described()?);
                Some(item)
            }),
            Self::Compare(path, EQUAL, value) => {
                Some(Object::from_iter([(path.first()?.name.to_owned(), value.clone())]))
            }
            _ => None,
        }
    }
}

fn any_at(value: &Value, path: &[&Attribute], test: &dyn Fn(&Value) -> bool) -> bool {
    let Some((first, rest)) = path.split_first() else { return test(value) };
    value.get(first.name).is_some_and(|inner| items(inner).iter().any(|item| any_at(item, rest, test)))
}

impl Test {
    pub fn holds(self, attribute: &Attribute, found: &Value, wanted: &Value) -> bool {
        let (Some(found), Some(wanted)) = (found.as_str(), wanted.as_str()) else {
            return (found == wanted) == (self == EQUAL);
        };
        let fold = |text: &str| if attribute.is_case_exact() { text.to_owned() } else { text.to_lowercase() };
        let order = || match attribute.of {
            Type::Time => found.parse::<Timestamp>().ok().cmp(&wanted.parse().ok()),
            _ => fold(found).cmp(&fold(wanted)),
        };
        match self {
            Self::Is(asked) => order() == asked,
            Self::IsNot(asked) => order() != asked,
            Self::Contains => fold(found).contains(&fold(wanted)),
            Self::Starts => fold(found).starts_with(&fold(wanted)),
            Self::Ends => fold(found).ends_with(&fold(wanted)),
        }
    }
}
