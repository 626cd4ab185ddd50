//! Validation and event descriptions of attributions, and how they follow their principals and keys.

use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Attribution, AttributionTarget, Group, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::authority::Required;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::tenant::not_found;
use crate::kinds::{attribution_authority, principal};
use crate::people::group_records;
use crate::records::{Kind, WriteMode};
use crate::validate::{Check, ensure, filled, invalid, text};

/// Returns the fields that the target can have, and then the others.
fn fields_of<'a>(
    attribution: &'a Attribution,
    target: AttributionTarget<'_>,
) -> [[(&'static str, &'a String); 2]; 2] {
    let values = [("cost_center", &attribution.cost_center), ("team", &attribution.team)];
    let names = [
        ("cost_center_attribute", &attribution.cost_center_attribute),
        ("team_attribute", &attribution.team_attribute),
    ];
    if target == AttributionTarget::Tenant { [names, values] } else { [values, names] }
}

/// Whether `shortened` stands for a principal whose id is too long for that of an attribution.
fn is_of_long_principal(attribution: &Attribution, state: &State, shortened: &str) -> bool {
    let end = shortened.len().saturating_sub(AttributionTarget::DIGEST_BYTES);
    let start = shortened.get(..end).filter(|_| attribution.id.as_str().len() == limits::NAME_BYTES_MAX);
    let Some(start) = start.and_then(|start| PrincipalId::new(start).ok()) else { return false };
    let following = state.principals.range((attribution.tenant.clone(), start.clone())..).map(|(key, _)| key);
    following
        .take_while(|(tenant, id)| *tenant == attribution.tenant && id.as_str().starts_with(start.as_str()))
        .any(|(_, id)| AttributionTarget::Principal(id.as_str()).id().as_ref() == Some(&attribution.id))
}

fn check_target(attribution: &Attribution, state: &State, target: AttributionTarget<'_>) -> Check {
    match target {
        AttributionTarget::Key(id) => {
            let id = ApiKeyId::new(id).map_err(|_| malformed_id())?;
            let key =
                state.api_keys.get(&id).map(|key| &key.value).filter(|key| key.tenant == attribution.tenant);
            let key = key.ok_or_else(|| not_found("api key", id.as_str()))?;
            let is_lasting = key.login.is_none() && key.run_as.is_none() && key.run().is_none();
            ensure(is_lasting, "id", "names a login or a run-as key; attribute its principal instead")
        }
        // A project needs no record.
        AttributionTarget::Project(id) => ProjectId::new(id).map(drop).map_err(|_| malformed_id()),
        AttributionTarget::Principal(id) if is_of_long_principal(attribution, state, id) => Ok(()),
        AttributionTarget::Principal(id) => {
            let id = PrincipalId::new(id).map_err(|_| malformed_id())?;
            principal::find(state, &attribution.tenant, &id).map(drop)
        }
        AttributionTarget::Group(_) if state.feature_level() < limits::RELEASE_36 => Err(malformed_id()),
        AttributionTarget::Group(_) => {
            filled("group", &attribution.group, limits::LABEL_BYTES_MAX)?;
            ensure(!attribution.group.contains('*'), "group", "must be the name of one group, without *")?;
            let id = AttributionTarget::Group(&attribution.group).id();
            ensure(
                id.as_ref() == Some(&attribution.id),
                "id",
                "must be group/NAME, with the name of the group",
            )
        }
        AttributionTarget::Tenant => Ok(()),
    }
}

fn malformed_id() -> Rejection {
    invalid("id", "must be principal/ID, project/ID, key/ID or tenant")
}

impl Kind for Attribution {
    /// An attribution decides which budgets count a call.
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const SINCE_LEVEL: u32 = limits::release_24::ANALYTICS;

    type Options = ();

    fn since_level(&self) -> u32 {
        if self.group.is_empty() { Self::SINCE_LEVEL } else { limits::RELEASE_36 }
    }

    fn describe(&self, _level: u32) -> String {
        let fields =
            fields_of(self, AttributionTarget::Tenant).into_iter().flatten().chain([("group", &self.group)]);
        let set = fields.filter(|(_, value)| !value.is_empty());
        set.fold(Object::new().text("id", &self.id), |object, (name, value)| object.text(name, value))
            .bounded()
    }

    fn needed_to_put(&self, state: &State, _must: WriteMode) -> Required {
        attribution_authority::needed(state, &self.key(), Some(self))
    }

    fn needed_to_create(tenant: &TenantId) -> Required {
        attribution_authority::least(tenant)
    }

    fn needed_to_delete_key(state: &State, key: &(TenantId, RecordId)) -> Required {
        attribution_authority::needed(state, key, None)
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        let target = AttributionTarget::parse(self.id.as_str()).ok_or_else(malformed_id)?;
        if matches!(target, AttributionTarget::Group(_)) {
            // A client that does not know the field drops it, and the digest in the id would become the name.
            ensure(old.is_none_or(|old| old.group == self.group), "group", "cannot change")?;
        } else {
            ensure(self.group.is_empty(), "group", "is only for an attribution with the id group/NAME")?;
        }
        let [own, others] = fields_of(self, target);
        let (bytes_max, misplaced) = match target {
            AttributionTarget::Tenant => {
                (limits::NAME_BYTES_MAX, "is for a principal, project or key; `tenant` only names attributes")
            }
            _ => (limits::LABEL_BYTES_MAX, "is only for the attribution with the id `tenant`"),
        };
        others.iter().try_for_each(|(field, value)| ensure(value.is_empty(), field, misplaced))?;
        own.iter().try_for_each(|(field, value)| text(field, value, bytes_max))?;
        let [(first, one), (second, other)] = own;
        ensure(!one.is_empty() || !other.is_empty(), first, &format!("or {second} must be set"))?;
        check_target(self, state, target)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if old.is_none() && !self.group.is_empty() {
            group_records::bind(change, &self.tenant, &self.group)?;
            check_is_only_one(change.state, self)?;
        }
        Ok(report)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        group_records::unbind(change, &self.tenant, &self.group);
        report
    }
}

/// A second attribution under another name of the group would silently lose or win.
fn check_is_only_one(state: &State, Attribution { tenant, group, .. }: &Attribution) -> Check {
    let has_one = |text: &&str| {
        AttributionTarget::Group(text)
            .key(tenant)
            .is_some_and(|key| state.plain.attributions.contains_key(&key))
    };
    let texts = state.groups_referred_to(tenant, group).into_iter().flat_map(Group::references_to_it);
    match texts.filter(|text| text != group).find(has_one) {
        Some(text) => {
            Err(invalid("group", format!("already has the attribution group/{text}: change that one")))
        }
        None => Ok(()),
    }
}

/// Deletes the attribution of a principal, group or key that is being deleted.
pub(super) fn forget(change: &mut Change<'_>, tenant: &TenantId, target: AttributionTarget<'_>) {
    if let Some(key) = target.key(tenant) {
        change.remove::<Attribution>(&key);
    }
}

/// Gives a key the attribution of the one that it replaces, or that created it. Otherwise its owner could leave a budget.
pub(super) fn inherit(change: &mut Change<'_>, old: &ApiKeyId, new: &ApiKey) {
    let [from, to] = [old, &new.id].map(|id| AttributionTarget::Key(id.as_str()).key(&new.tenant));
    let stored = from.and_then(|key| change.state.plain.attributions.get(&key).map(|one| one.value.clone()));
    if let Some((attribution, (_, id))) = stored.zip(to) {
        change.put(Attribution { id, ..attribution });
    }
}
