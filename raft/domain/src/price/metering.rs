//! Meterings: how the usage of a tool's calls is measured. A metering names the model, the numbers in the response, and
//! the most that one call can use.

use std::sync::Arc;

use crate::ids::{MeteringId, TenantId};
use crate::limits;
use crate::limits::{
    NAME_BYTES_MAX, OTHER_MODELS_MAX, POINTER_BYTES_MAX, POINTERS_MAX, TAG_KEY_BYTES_MAX,
    TAG_VALUE_BYTES_MAX, TAGS_MAX, UNITS_MAX,
};
use crate::model::{Glob, KindGroup, KindInfo, ReplayImpact, Tags, is_tag_key};
use crate::price::names::is_same_model;
use crate::price::validation::{check_text, ensure};
use crate::price::{Amounts, Meter, Problem, ValidationError};
use crate::records::{CountBound, LINE_BYTES, Record, sum, texts};

/// The source of one meter's units. Pointers refer to whole numbers in the `result` of the response.
/// Source: RFC 6901.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum UsageSource {
    Pointer(String),
    /// One number minus others. Providers include cached tokens in the input, but the meters are disjoint.
    Difference {
        of: String,
        minus: Vec<String>,
    },
    /// Counted by the gateway: the call, its duration, or the bytes of its result.
    Counted,
}

impl UsageSource {
    /// Returns every pointer with the path of its field.
    fn pointers(&self) -> Vec<(String, &str)> {
        match self {
            Self::Counted => Vec::new(),
            Self::Pointer(pointer) => vec![("pointer".to_owned(), pointer)],
            Self::Difference { of, minus } => {
                let minus = minus.iter().enumerate().map(|(n, at)| (format!("minus[{n}]"), at.as_str()));
                std::iter::once(("of".to_owned(), of.as_str())).chain(minus).collect()
            }
        }
    }
}

/// A metering. A tool is measured by the one whose pattern matches it most exactly.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Metering {
    pub id: MeteringId,
    /// The tenant whose calls it measures. Meterings of `system` are for tenants without one of their own.
    pub tenant: TenantId,
    /// By exposed name.
    pub tools: Glob,
    /// The provider and the model whose prices apply, unless the response names another.
    pub provider: String,
    pub model: String,
    /// Further models that may serve a call, as provider and model. Empty before release 35.
    pub other_models: Vec<(String, String)>,
    /// Where the response names the model that served it, which sets the price.
    pub model_pointer: Option<String>,
    /// Where the response has the total of all tokens. It settles the meters that the response leaves out.
    pub total_pointer: Option<String>,
    /// The source of every meter that a call uses, each once.
    pub usage: Vec<(Meter, UsageSource)>,
    /// The most that one call can use.
    pub bounds: Amounts,
    /// The tags of these calls' cost records.
    pub tags: Tags,
}

impl Metering {
    /// Whether tokens are read from responses, so that limits and prices use no estimate.
    pub fn reports_tokens(&self) -> bool {
        self.usage.iter().any(|(meter, _)| meter.is_token())
    }

    /// Whether the metering needs the feature level of model APIs.
    pub fn needs_models_level(&self) -> bool {
        self.meters().any(Meter::needs_models_level)
    }

    /// Returns the meters that it reads or bounds. They may repeat.
    pub fn meters(&self) -> impl Iterator<Item = Meter> {
        self.usage.iter().map(|(meter, _)| *meter).chain(self.bounds.iter().map(|(meter, _)| meter))
    }

    /// Checks the metering.
    /// Errors: the first validation error, with its field.
    pub fn validate(&self) -> Result<(), ValidationError> {
        check_text("provider", &self.provider, NAME_BYTES_MAX)?;
        check_text("model", &self.model, NAME_BYTES_MAX)?;
        self.validate_other_models()?;
        for (field, pointer) in
            [("model_pointer", &self.model_pointer), ("total_pointer", &self.total_pointer)]
        {
            if let Some(pointer) = pointer {
                check_pointer(field, pointer)?;
            }
        }
        ensure(!self.usage.is_empty(), || "usage".to_owned(), Problem::Empty)?;
        for (position, (meter, source)) in self.usage.iter().enumerate() {
            let path = |field: &str| format!("usage[{position}].{field}");
            let again = self.usage.iter().take(position).any(|(other, _)| other == meter);
            ensure(!again, || path("meter"), Problem::Twice { meter: *meter })?;
            let countable = *source != UsageSource::Counted || meter.is_counted();
            ensure(countable, || path("source"), Problem::NotCounted)?;
            if let UsageSource::Difference { minus, .. } = source {
                let count = minus.len();
                ensure(count > 0, || path("minus"), Problem::Empty)?;
                let many = Problem::TooMany { count, max: POINTERS_MAX };
                ensure(count <= POINTERS_MAX, || path("minus"), many)?;
            }
            for (field, pointer) in source.pointers() {
                check_pointer(&path(&field), pointer)?;
            }
        }
        for (meter, units) in self.bounds.iter() {
            ensure(units <= UNITS_MAX, || format!("bounds.{meter}"), Problem::TooLarge { max: UNITS_MAX })?;
        }
        let many = Problem::TooMany { count: self.tags.len(), max: TAGS_MAX };
        ensure(self.tags.len() <= TAGS_MAX, || "tags".to_owned(), many)?;
        for (key, value) in &self.tags {
            let no_key = Problem::NotATagKey { max: TAG_KEY_BYTES_MAX };
            ensure(is_tag_key(key), || "tags".to_owned(), no_key)?;
            check_text(&format!("tags.{key}"), value, TAG_VALUE_BYTES_MAX)?;
        }
        Ok(())
    }

    fn validate_other_models(&self) -> Result<(), ValidationError> {
        let (count, max) = (self.other_models.len(), OTHER_MODELS_MAX);
        ensure(count <= max, || "other_models".to_owned(), Problem::TooMany { count, max })?;
        for (position, name) in self.models().skip(1).enumerate() {
            let field = format!("other_models[{position}]");
            check_text(&format!("{field}.provider"), name.0, NAME_BYTES_MAX)?;
            check_text(&format!("{field}.model"), name.1, NAME_BYTES_MAX)?;
            let is_new = self.models().take(position + 1).all(|earlier| earlier != name);
            ensure(is_new, || field.clone(), Problem::ModelTwice)?;
        }
        ensure(
            count == 0 || self.model_pointer.is_some(),
            || "model_pointer".to_owned(),
            Problem::NoModelPointer,
        )
    }

    /// Returns every declared model, as provider and model.
    pub fn models(&self) -> impl Iterator<Item = (&str, &str)> {
        let others = self.other_models.iter().map(|(provider, model)| (provider.as_str(), model.as_str()));
        std::iter::once((self.provider.as_str(), self.model.as_str())).chain(others)
    }

    /// Returns the declared model that `name` refers to, perhaps with a prefix or a release date.
    pub fn declared_model(&self, name: &str) -> Option<(&str, &str)> {
        let exact = self.models().find(|(_, model)| *model == name);
        exact.or_else(|| self.models().find(|(_, model)| is_same_model(model, name)))
    }

    pub fn source(&self, meter: Meter) -> Option<&UsageSource> {
        self.usage.iter().find(|(of, _)| *of == meter).map(|(_, source)| source)
    }
}

fn check_pointer(field: &str, pointer: &str) -> Result<(), ValidationError> {
    check_text(field, pointer, POINTER_BYTES_MAX)?;
    let escapes = pointer.split('~').skip(1).all(|rest| rest.starts_with(['0', '1']));
    ensure(pointer.starts_with('/') && escapes, || field.to_owned(), Problem::NotAPointer)
}

impl Record for Arc<Metering> {
    const INFO: KindInfo = KindInfo::new("metering", "metering")
        .summary(
            "Reads usage, such as tokens, from a tool's responses, so that its calls can be priced by usage.",
        )
        .listed(KindGroup::Costs, 30)
        .columns("tools provider model")
        .main("id tools provider model usage bounds")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (limits::meterings_per_tenant_max, "meterings in one tenant");

    fn size_bytes(&self) -> usize {
        let usage = self.usage.iter().map(|(_, source)| {
            let pointers = match source {
                UsageSource::Counted => 0,
                UsageSource::Pointer(pointer) => texts([pointer]),
                UsageSource::Difference { of, minus } => sum([texts([of]), texts(minus)]),
            };
            pointers.saturating_add(LINE_BYTES)
        });
        let own = [self.tenant.as_str(), self.id.as_str(), self.tools.as_str(), &self.provider, &self.model];
        sum([
            texts(own),
            texts(self.model_pointer.iter().chain(&self.total_pointer)),
            texts(self.other_models.iter().flat_map(|(provider, model)| [provider, model])),
            sum(usage),
            self.bounds.iter().count().saturating_mul(LINE_BYTES),
            texts(self.tags.iter().flat_map(|(key, value)| [key, value])),
        ])
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::price::samples::acme;

    pub(crate) fn metering(usage: &[(Meter, UsageSource)], bounds: Amounts) -> Metering {
        Metering {
            id: MeteringId::new("m").unwrap(),
            tenant: acme(),
            tools: Glob::new("*").unwrap(),
            provider: "maker".to_owned(),
            model: "m1".to_owned(),
            other_models: Vec::new(),
            model_pointer: None,
            total_pointer: None,
            usage: usage.to_vec(),
            bounds,
            tags: Tags::new(),
        }
    }

    pub(crate) fn at(pointer: &str) -> UsageSource {
        UsageSource::Pointer(pointer.to_owned())
    }

    #[track_caller]
    fn refused(metering: Metering, field: &str, problem: Problem) {
        assert_eq!(metering.validate(), Err(ValidationError::new(field, problem)));
    }

    fn one(source: UsageSource) -> Metering {
        metering(&[(Meter::Output, source)], Amounts::default())
    }

    #[test]
    fn pointers_are_rfc_6901() {
        for good in ["/", "/a/b", "/_meta/usage~1x/~0", "/0", "/ä b"] {
            assert_eq!(one(at(good)).validate(), Ok(()), "{good}");
        }
        for bad in ["a", "#/a", "/~", "/~2", "/a~/b", "$.a"] {
            refused(one(at(bad)), "usage[0].pointer", Problem::NotAPointer);
        }
        refused(one(at("")), "usage[0].pointer", Problem::Empty);
        refused(
            Metering { model_pointer: Some("x".into()), ..one(at("/a")) },
            "model_pointer",
            Problem::NotAPointer,
        );
        refused(
            Metering { total_pointer: Some("x".into()), ..one(at("/a")) },
            "total_pointer",
            Problem::NotAPointer,
        );
        let difference = UsageSource::Difference { of: "/a".into(), minus: vec!["/b".into(), "c".into()] };
        refused(one(difference), "usage[0].minus[1]", Problem::NotAPointer);
    }

    #[test]
    fn each_meter_has_one_valid_source() {
        refused(metering(&[], Amounts::default()), "usage", Problem::Empty);
        let twice = [(Meter::Output, at("/a")), (Meter::Output, at("/b"))];
        let problem = Problem::Twice { meter: Meter::Output };
        refused(metering(&twice, Amounts::default()), "usage[1].meter", problem);
        refused(one(UsageSource::Counted), "usage[0].source", Problem::NotCounted);
        let counted = [Meter::Call, Meter::Second, Meter::Byte].map(|meter| (meter, UsageSource::Counted));
        assert_eq!(metering(&counted, Amounts::default()).validate(), Ok(()));
        refused(Metering { model: String::new(), ..one(at("/a")) }, "model", Problem::Empty);
    }

    #[test]
    fn pointer_bytes_max() {
        let max = POINTER_BYTES_MAX;
        let long = |len: usize| one(at(&format!("/{}", "x".repeat(len - 1))));
        assert_eq!(long(max).validate(), Ok(()));
        refused(long(max + 1), "usage[0].pointer", Problem::TooLong { len: max + 1, max });
    }

    #[test]
    fn other_models_are_bounded_distinct_and_need_a_pointer() {
        let several = |count: usize| Metering {
            other_models: (0..count).map(|n| ("maker".to_owned(), format!("other{n}"))).collect(),
            model_pointer: Some("/model".into()),
            ..one(at("/a"))
        };
        let max = OTHER_MODELS_MAX;
        assert_eq!(several(max).validate(), Ok(()));
        refused(several(max + 1), "other_models", Problem::TooMany { count: max + 1, max });
        refused(Metering { model: "other1".into(), ..several(2) }, "other_models[1]", Problem::ModelTwice);
        refused(Metering { model_pointer: None, ..several(1) }, "model_pointer", Problem::NoModelPointer);
    }

    #[test]
    fn pointers_max() {
        let max = POINTERS_MAX;
        let less = |count| one(UsageSource::Difference { of: "/a".into(), minus: vec!["/b".into(); count] });
        assert_eq!(less(max).validate(), Ok(()));
        refused(less(max + 1), "usage[0].minus", Problem::TooMany { count: max + 1, max });
        refused(less(0), "usage[0].minus", Problem::Empty);
    }

    #[test]
    fn tags_max_and_valid_tags() {
        let tagged =
            |tags: Tags| Metering { tags, ..metering(&[(Meter::Output, at("/a"))], Amounts::default()) };
        let many = |count: usize| (0..count).map(|n| (format!("k{n}"), "v".to_owned())).collect::<Tags>();
        let one = |key: &str, value: String| Tags::from([(key.to_owned(), value)]);
        assert_eq!(tagged(many(TAGS_MAX)).validate(), Ok(()));
        let count = TAGS_MAX + 1;
        refused(tagged(many(count)), "tags", Problem::TooMany { count, max: TAGS_MAX });
        refused(tagged(one("a b", "v".into())), "tags", Problem::NotATagKey { max: TAG_KEY_BYTES_MAX });
        refused(tagged(one("k", String::new())), "tags.k", Problem::Empty);
        let max = TAG_VALUE_BYTES_MAX;
        assert_eq!(tagged(one("k", "v".repeat(max))).validate(), Ok(()));
        refused(tagged(one("k", "v".repeat(max + 1))), "tags.k", Problem::TooLong { len: max + 1, max });
    }

    #[test]
    fn units_max() {
        let bounded =
            |units| metering(&[(Meter::Output, at("/a"))], Amounts::default().with(Meter::Output, units));
        assert_eq!(bounded(UNITS_MAX).validate(), Ok(()));
        refused(bounded(UNITS_MAX + 1), "bounds.output", Problem::TooLarge { max: UNITS_MAX });
    }
}
