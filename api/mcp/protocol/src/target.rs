//! The tool, prompt or resource that a request uses. The request is parsed only as deeply as policy needs.

use bytestring::ByteString;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::normalize_uri;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{Digest, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Tags, VirtualServer, is_tag_key, is_tag_value};
use serde_json::value::RawValue;

use crate::forwarded;
use crate::json::{RawObject, RpcError, code, number, string};
use crate::method::Method;
use crate::names::{expose_name, split_name, split_uri, web_address};

/// The member of `_meta` that holds tags for the cost record, as an object of strings.
pub const TAGS: &str = "only1mcp/tags";
/// The member of `_meta` that states why the call uses declared data.
pub const PURPOSE: &str = "only1mcp/purpose";

/// Marks the parameters of a call that was unwrapped from `call_tool`. It only restricts, so a client may set it too.
pub const WRAPPED: &str = "only1mcp/wrapped";

/// The tool that the gateway adds to an upstream at which each person logs in.
pub const LOG_IN: &str = "only1mcp_log_in";

#[derive(Clone)]
pub struct Target {
    pub method: Method,
    pub kind: ItemKind,
    /// The name that policy uses: `upstream__name`, or the client's own text if it has no upstream's prefix.
    pub item: String,
    pub own_name: String,
    /// The name or URI as the client wrote it.
    pub requested_name: String,
    /// `None` if the name has no upstream's prefix, or its virtual server does not offer it.
    pub upstream: Option<UpstreamId>,
    pub arguments: ByteString,
    pub argument_digest: Digest,
    /// The valid tags among those that the client sent. The tenant decides which of them count.
    pub tags: Tags,
    /// `None` if the client stated none, or one that is longer than any declaration can list.
    pub purpose: Option<String>,
    /// The client's progress token, if it wants progress notifications.
    pub progress: Option<Box<RawValue>>,
    pub params: RawObject,
    /// It came through `call_tool`.
    pub is_wrapped: bool,
    /// It has no prefix, and the apps of several upstreams may mean it.
    pub is_ambiguous: bool,
}

impl Target {
    /// Errors: `INVALID_PARAMS`.
    pub fn read(
        method: Method,
        mut params: RawObject,
        server: Option<&VirtualServer>,
    ) -> Result<Self, RpcError> {
        let invalid = |why: &str| RpcError::new(code::INVALID_PARAMS, why);
        let is_wrapped = params.source(WRAPPED).is_some();
        params.remove(WRAPPED);
        let (params, meta) = forwarded::params_and_meta(params)?;
        let reference = params.object("ref");
        reference.iter().try_for_each(forwarded::check_names)?;
        let of_resource = match method {
            Method::ReadResource
            | Method::Subscribe
            | Method::Unsubscribe
            | Method::GetSkill
            | Method::ReadDirectory => true,
            Method::CallTool | Method::GetPrompt => false,
            Method::Complete => match reference.as_ref().and_then(|one| one.text("type")).as_deref() {
                Some("ref/prompt") => false,
                Some("ref/resource") => true,
                Some(_) | None => return Err(invalid("ref must name a prompt or a resource")),
            },
        };
        if method == Method::Complete && of_resource {
            forwarded::check_template_values(&params)?;
        }
        let holder = reference.as_ref().filter(|_| method == Method::Complete).unwrap_or(&params);
        let (member, bytes_max) = if of_resource {
            ("uri", limits::RESOURCE_URI_BYTES_MAX)
        } else {
            ("name", limits::TOOL_NAME_BYTES_MAX)
        };
        let requested_name =
            holder.text(member).ok_or_else(|| invalid(&format!("{member} must be a string")))?;
        let split = |name: &str| split_name(name).map(|(upstream, own_name)| (upstream, own_name.to_owned()));
        let found = match (server, of_resource) {
            (Some(server), true) if !server.upstream.is_empty() => {
                split(&format!("{}__{requested_name}", server.upstream))
            }
            (_, true) => split_uri(&requested_name),
            (Some(server), false) => split(&server.real_name(&requested_name)),
            (None, false) => split(&requested_name),
        };
        let (upstream, own_name) = match found {
            Some((upstream, uri)) if of_resource => (Some(upstream), normalize_uri(&uri)),
            Some((upstream, own_name)) => (Some(upstream), own_name),
            None if of_resource => (None, normalize_uri(&requested_name)),
            None => (None, requested_name.clone()),
        };
        // Only the upstream's part of a URI is measured, so that every listed resource can be read.
        let measured = if of_resource { &own_name } else { &requested_name };
        if measured.len() > bytes_max {
            return Err(invalid(&format!("{member} is longer than {bytes_max} bytes")));
        }
        let item = upstream
            .as_ref()
            .map_or_else(|| requested_name.clone(), |upstream| expose_name(upstream, &own_name));
        let upstream = upstream.filter(|_| {
            server.is_none_or(|server| {
                server.offers(&item) || (method == Method::CallTool && own_name == LOG_IN)
            })
        });
        let arguments = match method {
            Method::CallTool | Method::GetPrompt => params.shared("arguments"),
            Method::ReadResource
            | Method::Subscribe
            | Method::Unsubscribe
            | Method::GetSkill
            | Method::ReadDirectory => params.shared("uri"),
            Method::Complete => params.shared("argument"),
        };
        let arguments = arguments.unwrap_or_default();
        let argument_digest = Sha3::digest(arguments.as_bytes());
        let progress = meta.get("progressToken").map(ToOwned::to_owned);
        let purpose = meta.text(PURPOSE).filter(|purpose| purpose.len() <= limits::NAME_BYTES_MAX);
        let tags = meta.object(TAGS).map(|sent_tags| tags_of(&sent_tags)).unwrap_or_default();
        let kind = match (of_resource, method) {
            (true, _) => ItemKind::Resource,
            (false, Method::CallTool) => ItemKind::Tool,
            (false, _) => ItemKind::Prompt,
        };
        Ok(Self {
            method,
            kind,
            item,
            own_name,
            requested_name,
            upstream,
            arguments,
            argument_digest,
            tags,
            purpose,
            progress,
            params,
            is_wrapped,
            is_ambiguous: false,
        })
    }

    /// Whether it names a resource by a URI without an upstream's prefix.
    pub fn is_bare_uri(&self) -> bool {
        self.kind == ItemKind::Resource && self.upstream.is_none() && self.item == self.requested_name
    }

    /// Whether it is a web address whose upstream is not known yet.
    pub fn is_web_link(&self) -> bool {
        self.is_bare_uri() && web_address(&self.requested_name).is_some()
    }

    /// Returns the parameters for the upstream, with its own name for the item and the gateway's progress token.
    /// `needs_progress` asks for progress even if the client did not.
    pub fn params_for_upstream(&self, id: u64, needs_progress: bool) -> RawObject {
        let mut params = self.params.clone();
        // A state from elsewhere could stand for other arguments than those that were decided on.
        params.remove("requestState");
        let (member, other) = if self.kind == ItemKind::Resource { ("uri", "name") } else { ("name", "uri") };
        let name_item = |holder: &mut RawObject| {
            holder.remove(other);
            holder.set(member, string(&self.own_name));
        };
        match self.params.object("ref").filter(|_| self.method == Method::Complete) {
            Some(mut reference) => {
                name_item(&mut reference);
                params.set("ref", reference.to_raw());
            }
            None => name_item(&mut params),
        }
        if needs_progress || self.progress.is_some() {
            let meta = params.object("_meta").unwrap_or_default();
            params.set("_meta", meta.with("progressToken", number(id)).to_raw());
        }
        params
    }
}

fn tags_of(sent_tags: &RawObject) -> Tags {
    let named = sent_tags.names().filter(|key| is_tag_key(key)).take(limits::LIST_MAX);
    let pair = |key: &str| Some((key.to_owned(), sent_tags.text(key).filter(|value| is_tag_value(value))?));
    named.filter_map(pair).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(method: Method, params: &str) -> Result<Target, RpcError> {
        Target::read(method, RawObject::parse(params).unwrap(), None)
    }

    #[test]
    fn upstream_parameters_differ_only_in_name_and_token() {
        let params = r#"{"x":1.0,"name":"up__echo","arguments":{"n":1e3, "a":[ ]},"_meta":{"k":0,"progressToken":"t","z":{}}}"#;
        let target = target(Method::CallTool, params).unwrap();
        assert_eq!(target.argument_digest, Sha3::digest(br#"{"n":1e3, "a":[ ]}"#));
        assert_eq!(
            target.params_for_upstream(7, false).to_raw().get(),
            r#"{"x":1.0,"name":"echo","arguments":{"n":1e3, "a":[ ]},"_meta":{"k":0,"progressToken":7,"z":{}}}"#
        );
    }

    #[test]
    fn deciding_members_in_another_case_are_refused() {
        for member in ["Arguments", "NAME", "argument\u{17f}", "Task"] {
            let read = target(Method::CallTool, &format!(r#"{{"name":"up__echo","{member}":{{}}}}"#));
            assert_eq!(read.err().map(|error| error.code), Some(code::INVALID_PARAMS), "{member}");
        }
        let completion = r#"{"ref":{"type":"ref/prompt","name":"up__p","Name":"other"}}"#;
        assert!(target(Method::Complete, completion).is_err());
        assert!(target(Method::CallTool, r#"{"name":"up__echo","Other":1,"arguments":{"Name":1}}"#).is_ok());
    }

    #[test]
    fn items_get_the_names_that_policy_uses() {
        let item = |method, params: &str| {
            let target = target(method, params).unwrap();
            (target.kind, target.item, target.own_name)
        };
        assert_eq!(
            item(Method::ReadResource, r#"{"uri":"up+file:///a"}"#),
            (ItemKind::Resource, "up__file:///a".into(), "file:///a".into())
        );
        assert_eq!(
            item(Method::Complete, r#"{"ref":{"type":"ref/prompt","name":"up__p"},"argument":{}}"#),
            (ItemKind::Prompt, "up__p".into(), "p".into())
        );
        assert_eq!(
            item(Method::CallTool, r#"{"name":"plain"}"#),
            (ItemKind::Tool, "plain".into(), "plain".into())
        );
    }

    #[test]
    fn valid_tags_are_read_and_metadata_is_forwarded_unchanged() {
        let of = |meta: &str| {
            let params = format!(r#"{{"name":"up__echo","_meta":{meta}}}"#);
            let target = target(Method::CallTool, &params).unwrap();
            assert!(target.params_for_upstream(1, false).to_raw().get().contains(meta), "{meta}");
            target.tags.into_iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>()
        };
        assert_eq!(of(r#"{"only1mcp/tags":{"b":"2","a":"1"}}"#), ["a=1", "b=2"]);
        assert_eq!(of(r#"{"only1mcp/tags":{"a":1,"b c":"2","d":"","e":"x\ny","f":"ok"}}"#), ["f=ok"]);
        for nothing in [r#"{"only1mcp/tags":"a"}"#, r#"{"only1mcp/tags":["a"]}"#, "{}", "7"] {
            assert!(of(nothing).is_empty(), "{nothing}");
        }
    }

    #[test]
    fn resource_uri_bytes_max_is_met_on_both_sides() {
        let named = |n: usize| {
            let uri = format!("up+x:{}", "a".repeat(n - 2));
            target(Method::ReadResource, &format!(r#"{{"uri":"{uri}"}}"#))
        };
        assert_eq!(
            named(limits::RESOURCE_URI_BYTES_MAX).unwrap().own_name.len(),
            limits::RESOURCE_URI_BYTES_MAX
        );
        assert!(named(limits::RESOURCE_URI_BYTES_MAX + 1).is_err());
    }

    #[test]
    fn tool_name_bytes_max_is_met_on_both_sides() {
        let named = |n: usize| target(Method::CallTool, &format!(r#"{{"name":"{}"}}"#, "a".repeat(n)));
        assert!(named(limits::TOOL_NAME_BYTES_MAX).is_ok());
        assert_eq!(named(limits::TOOL_NAME_BYTES_MAX + 1).err().map(|e| e.code), Some(code::INVALID_PARAMS));
        assert!(target(Method::CallTool, r#"{"name":1}"#).is_err());
        assert!(target(Method::Complete, r#"{"ref":{"type":"ref/tool","name":"a"}}"#).is_err());
    }
}
