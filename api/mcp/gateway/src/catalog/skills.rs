//! The Skills extension under the permissions for resources. A skill's files are resources of its upstream, and its entry
//! must name them all, so a caller sees a skill only if it may read each file. Source: SEP-2640.

use std::borrow::Cow;

use only1mcp_domain::decide::{Hints, Reason};
use only1mcp_domain::ids::UpstreamId;
use only1mcp_mcp_protocol::json::{RawObject, RpcError, raw, string};
use only1mcp_mcp_protocol::{Method, expose_name, expose_uri};
use only1mcp_mcp_sessions::hides_data;
use only1mcp_pipeline::Pipeline;
use serde_json::value::RawValue;

use super::Catalog;
use super::lists::Shown;
use crate::ports::CallerInfo;

/// What a caller sees of one upstream's skills.
pub(crate) struct SkillView<'a> {
    pub(crate) pipeline: &'a Pipeline,
    pub(crate) caller: &'a CallerInfo,
    pub(crate) upstream: &'a UpstreamId,
}

impl SkillView<'_> {
    /// Returns a skill's entry with the URIs that the caller can read; `None` if one of its files is hidden.
    pub(super) fn skill(&self, entry: &RawValue) -> Option<Box<RawValue>> {
        let skill = self.resource(entry)?;
        if skill.text("resources").is_some_and(|text| text == "dynamic") {
            return Some(skill.to_raw());
        }
        let files = skill.array("resources")?;
        let files: Vec<_> = files.iter().map(|file| self.resource(file)).collect::<Option<_>>()?;
        Some(skill.with("resources", raw(&files)).to_raw())
    }

    /// Changes the result of `skills/get` or `resources/directory/read`, and leaves others as they are.
    /// Errors: the skill is hidden.
    pub(crate) fn show_result(&self, method: Method, result: &mut RawObject) -> Result<(), RpcError> {
        if method == Method::GetSkill {
            let skill = result.get("skill").and_then(|entry| self.skill(entry)).ok_or_else(hidden)?;
            result.set("skill", skill);
        } else if method == Method::ReadDirectory {
            let children = result.array("resources").unwrap_or_default();
            let children: Vec<_> = children.iter().filter_map(|child| self.resource(child)).collect();
            result.set("resources", raw(&children));
        }
        Ok(())
    }

    /// Returns an object with the `uri` that the caller can read. A file that a mask changes would not match its digest, so
    /// it is hidden like one without permission.
    fn resource(&self, object: &RawValue) -> Option<RawObject> {
        let object = RawObject::of(object)?;
        let uri = object.text("uri")?;
        let item = expose_name(self.upstream, &uri);
        let evidence = self.pipeline.may_list(self.caller, &item, Hints::READING)?;
        let is_offered = self.caller.server.as_ref().is_none_or(|server| server.offers(&item));
        let shown = if self.caller.sees_prefixes() { expose_uri(self.upstream, &uri) } else { uri };
        (is_offered && !hides_data(&evidence.masks)).then(|| object.with("uri", string(&shown)))
    }
}

impl Catalog {
    /// An entry is the whole result of `skills/get`, so it passes the same inspection rules.
    pub(super) async fn inspected_skills<'g>(
        &self,
        caller: &CallerInfo,
        page: Vec<Shown<'g>>,
    ) -> Vec<Cow<'g, RawValue>> {
        let mut passed = Vec::new();
        for Shown { item, raw, .. } in page {
            let item = item.unwrap_or_default();
            let Some(evidence) = self.pipeline.may_list(caller, item, Hints::READING) else { continue };
            if evidence.inspection_rules.is_empty() {
                passed.push(raw);
                continue;
            }
            let result = format!(r#"{{"skill":{raw}}}"#);
            let result =
                self.pipeline.inspect_listed(caller, item, &evidence.inspection_rules, &result).await;
            let skill = |result: String| Some(RawObject::parse(result).ok()?.get("skill")?.to_owned());
            passed.extend(result.and_then(skill).map(Cow::Owned));
        }
        passed
    }
}

fn hidden() -> RpcError {
    let message = "you may not read every file of this skill, or a mask applies to one (no_permission): \
                   ask an administrator for access to its whole directory";
    RpcError { message: message.to_owned(), ..RpcError::reason(Reason::NoPermission) }
}
