//! Data declarations, agreements, and what a call records of declared data.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use only1mcp_domain::data_access::{DataAccess, SubjectHash};
use only1mcp_domain::model::{Agreement, DataClass, DataDeclaration};

use super::error::DecodeError;
use super::messages::messages;
use super::parts::{Decoded, Text as _, fixed, named_texts, text};
use crate::model;

named_texts! {
    DataClass: "is not one of phi_data, personal_data",
}

impl From<&DataAccess> for model::DataAccess {
    fn from(access: &DataAccess) -> Self {
        let classes = access.classes.iter().map(|(class, subjects)| model::data_access::OfClass {
            data_class: class.to_wire(),
            subjects: subjects.iter().map(|hash| Bytes::copy_from_slice(&hash.0)).collect(),
            incomplete: access.incomplete.contains(class),
        });
        Self { classes: classes.collect(), purpose: access.purpose.clone() }
    }
}

impl TryFrom<model::DataAccess> for DataAccess {
    type Error = DecodeError;

    fn try_from(wire: model::DataAccess) -> Decoded<Self> {
        let (mut classes, mut incomplete) = (BTreeMap::new(), BTreeSet::new());
        for one in wire.classes {
            let class: DataClass = text("DataAccess.data_class", &one.data_class)?;
            let subjects =
                one.subjects.iter().map(|hash| fixed("DataAccess.subjects", hash).map(SubjectHash));
            classes.insert(class, subjects.collect::<Decoded<_>>()?);
            incomplete.extend(one.incomplete.then_some(class));
        }
        Ok(Self { classes, purpose: wire.purpose, incomplete })
    }
}

messages! {
    DataDeclaration <=> model::DataDeclaration {
        tenant: text, id: text, tools: text_list, except_tools: text_list, data_class: text, arguments, results,
        subject_arguments, subject_results, purposes, require_purpose, description,
    }
    Agreement <=> model::Agreement {
        tenant: text, id: text, party, reference, upstreams, sinks, checkers,
        starts_at as starts_at_ms: optional_number, expires_at as expires_at_ms: optional_number, remind_before_ms,
        description,
    }
}
