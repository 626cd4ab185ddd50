//! Renders records as resources with only the requested attributes, because groups can be very large.
//! Source: RFC 7644, 3.9.

use only1mcp_text::time::rfc3339_millis;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use crate::answer::Problem;
use crate::schema::{Attribute, ENTERPRISE, Kind, Path};
use crate::store::{Stamp, Store};
use crate::values::{Object, get, is_nothing, items};

/// In `attributes`, and in `excludedAttributes`.
const NAMES_MAX: usize = 100;
const ESCAPED_IN_ID: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~')
    .remove(b'@')
    .remove(b'+')
    .remove(b':');

pub(crate) fn location(base: &str, kind: Kind, id: &str) -> String {
    format!("{base}/{}s/{}", kind.name(), utf8_percent_encode(id, ESCAPED_IN_ID))
}

pub(crate) struct View<'v> {
    store: &'v dyn Store,
    base: &'v str,
    kind: Kind,
    only: Option<Vec<Path>>,
    without: Option<Vec<Path>>,
}

impl<'v> View<'v> {
    pub fn new(store: &'v dyn Store, base: &'v str, kind: Kind, asked: &Value) -> Result<Self, Problem> {
        let paths = |parameter| {
            let lists = get(asked, parameter).into_iter().flat_map(items).filter_map(Value::as_str);
            let names = lists.flat_map(|list| list.split(',')).map(str::trim).filter(|name| !name.is_empty());
            match names.clone().count() {
                0 => Ok(None),
                1..=NAMES_MAX => Ok(Some(names.filter_map(|name| kind.resolve(name)).collect())),
                _ => Err(Problem::value(format!("{parameter} can contain at most {NAMES_MAX} names"))),
            }
        };
        Ok(Self { store, base, kind, only: paths("attributes")?, without: paths("excludedAttributes")? })
    }

    pub fn is_narrowed(&self) -> bool {
        self.only.is_some() || self.without.is_some()
    }

    pub fn show(&self, id: &str) -> Result<Option<Value>, Problem> {
        let is_members = |path: &Path| path.first().is_some_and(|first| first.name == "members");
        let with_members = self.only.as_ref().is_none_or(|only| only.iter().any(is_members))
            && !self.without.iter().flatten().any(|path| path.len() == 1 && is_members(path));
        Ok(self.read(id, with_members)?.map(|resource| self.narrow(resource)))
    }

    pub fn narrow(&self, mut resource: Value) -> Value {
        for (paths, keep_named) in [(&self.only, true), (&self.without, false)] {
            if let Some(paths) = paths {
                prune(&mut resource, &paths.iter().map(Vec::as_slice).collect::<Vec<_>>(), keep_named);
            }
        }
        resource
    }

    /// The resource as a filter sees it.
    pub fn read(&self, id: &str, with_members: bool) -> Result<Option<Value>, Problem> {
        Ok(match self.kind {
            Kind::User => self.store.user(id)?.map(|mut user| {
                let link = |(id, name): &(String, String)| {
                    json!({"value": id, "$ref": location(self.base, Kind::Group, id), "display": name})
                };
                user.document.insert("groups".to_owned(), user.groups.iter().map(link).collect());
                self.resource(&user.id, user.stamp, user.document)
            }),
            Kind::Group => self.store.group(id).map(|group| {
                let link = |id: &String| json!({"value": id, "$ref": location(self.base, Kind::User, id), "type": "User"});
                let mut document = Object::from_iter([("displayName".to_owned(), group.name.into())]);
                if !group.external_id.is_empty() {
                    document.insert("externalId".to_owned(), group.external_id.into());
                }
                if with_members {
                    document.insert("members".to_owned(), group.members.iter().map(link).collect());
                }
                self.resource(&group.id, group.stamp, document)
            }),
        })
    }

    fn resource(&self, id: &str, stamp: Stamp, document: Object) -> Value {
        let schemas =
            [self.kind.urn()].into_iter().chain(document.contains_key(ENTERPRISE).then_some(ENTERPRISE));
        let meta = json!({
            "resourceType": self.kind.name(), "location": location(self.base, self.kind, id),
            "created": rfc3339_millis(stamp.created_ms), "lastModified": rfc3339_millis(stamp.modified_ms),
        });
        let common = [("schemas", schemas.collect()), ("id", id.into()), ("meta", meta)];
        common.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(document).collect()
    }
}

/// Keeps what the paths name, or all else.
fn prune(value: &mut Value, paths: &[&[&Attribute]], keep_named: bool) {
    let remains = |inner: &mut Value, paths: &[&[&Attribute]]| {
        prune(inner, paths, keep_named);
        !is_nothing(inner)
    };
    match value {
        Value::Array(list) => list.retain_mut(|item| remains(item, paths)),
        Value::Object(object) => object.retain(|name, inner| {
            let here =
                paths.iter().filter_map(|path| path.split_first()).filter(|(first, _)| first.name == name);
            let rests: Vec<_> = here.map(|(_, rest)| rest).collect();
            match name.as_str() {
                "id" | "schemas" => true,
                _ if rests.is_empty() => !keep_named,
                _ if rests.iter().any(|rest| rest.is_empty()) => keep_named,
                _ => remains(inner, &rests),
            }
        }),
        _ => {}
    }
}
