//! A group's message repeats its role and the grants of its members. An export has each of them once, so that an edit of
//! the file has one meaning.

use std::collections::BTreeMap;

use only1mcp_domain::model::Grant;
use only1mcp_proto::admin::{self as pb, record::Kind};
use only1mcp_proto::model::{self as m, plain_record};

fn groups(records: &mut [pb::Record]) -> impl Iterator<Item = &mut m::Group> {
    records.iter_mut().filter_map(|record| match &mut record.kind {
        Some(Kind::Plain(m::PlainRecord { kind: Some(plain_record::Kind::Group(group)) })) => Some(group),
        _ => None,
    })
}

/// Whether a group's `tools`, `models` and `roles` say all that the role gives.
fn fits_group(role: &m::Role) -> bool {
    let is_listed = |text: &String| text.starts_with("ToolExecute(") || text.starts_with("ModelUse(");
    role.permissions.iter().all(is_listed) && role.constraints.iter().all(|one| *one == Default::default())
}

pub(super) fn fold(records: &mut Vec<pb::Record>) {
    // By the id of each role that a group owns: whether the export still has the role itself.
    let mut owned: BTreeMap<String, bool> =
        groups(records).filter_map(|one| Some((one.role.clone()?, false))).collect();
    records.retain(|record| match &record.kind {
        Some(Kind::Role(role)) => owned.get_mut(&role.id).is_none_or(|is_kept| {
            *is_kept = !fits_group(role);
            *is_kept
        }),
        Some(Kind::Grant(grant)) => {
            !owned.contains_key(&grant.role)
                || !Grant::try_from(grant.clone()).is_ok_and(|one| one.is_unconditional())
        }
        _ => true,
    });
    for group in
        groups(records).filter(|group| group.role.as_ref().is_some_and(|id| owned.get(id) == Some(&true)))
    {
        (group.tools, group.models, group.roles) = (None, None, None);
    }
}
