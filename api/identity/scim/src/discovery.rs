//! The discovery endpoints, which describe the service to clients.
//! Source: RFC 7643, 5 to 7.

use serde_json::{Value, json};

use crate::answer::list;
use crate::schema::{Attribute, ENTERPRISE, EXTENSION, Kind, Type};
use crate::values::{text, without_nulls};
use crate::{BODY_BYTES_MAX, bulk, search};

pub(crate) fn describe(base: &str, endpoint: &str, id: &str) -> Option<Value> {
    let all = match endpoint.to_ascii_lowercase().as_str() {
        "serviceproviderconfig" if id.is_empty() => return Some(configuration(base)),
        "resourcetypes" => Kind::ALL.map(|kind| resource_type(base, kind)).to_vec(),
        "schemas" => {
            let [user, group] =
                Kind::ALL.map(|kind| schema(base, kind.urn(), kind.name(), kind.attributes()));
            vec![user, group, schema(base, ENTERPRISE, "EnterpriseUser", EXTENSION)]
        }
        _ => return None,
    };
    if id.is_empty() {
        return Some(list(&all, 1, all.len()));
    }
    all.into_iter().find(|one| text(one, "id") == Some(id))
}

fn configuration(base: &str) -> Value {
    json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:ServiceProviderConfig"],
        "patch": {"supported": true},
        "bulk": {"supported": true, "maxOperations": bulk::OPERATIONS_MAX, "maxPayloadSize": BODY_BYTES_MAX},
        "filter": {"supported": true, "maxResults": search::PAGE_MAX},
        "changePassword": {"supported": false},
        "sort": {"supported": false},
        "etag": {"supported": false},
        "authenticationSchemes": [
            {"type": "oauthbearertoken", "name": "Bearer", "description": "A key in the Authorization header"},
        ],
        "meta": {"resourceType": "ServiceProviderConfig", "location": format!("{base}/ServiceProviderConfig")},
    })
}

fn resource_type(base: &str, kind: Kind) -> Value {
    let name = kind.name();
    without_nulls(json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:ResourceType"],
        "id": name, "name": name, "endpoint": format!("/{name}s"), "schema": kind.urn(),
        "schemaExtensions": (kind == Kind::User).then(|| json!([{"schema": ENTERPRISE, "required": false}])),
        "meta": {"resourceType": "ResourceType", "location": format!("{base}/ResourceTypes/{name}")},
    }))
}

fn schema(base: &str, urn: &str, name: &str, attributes: &[Attribute]) -> Value {
    json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:Schema"],
        "id": urn, "name": name, "attributes": definitions(attributes, false),
        "meta": {"resourceType": "Schema", "location": format!("{base}/Schemas/{urn}")},
    })
}

fn definitions(attributes: &[Attribute], all_read_only: bool) -> Value {
    let define = |attribute: &Attribute| {
        let is_read_only = all_read_only || attribute.is_read_only;
        let (of, refers_to) = match attribute.of {
            Type::Text | Type::Name | Type::Id => ("string", None),
            Type::Boolean => ("boolean", None),
            Type::Time => ("dateTime", None),
            Type::Binary => ("binary", None),
            Type::Reference(to) => ("reference", Some([to])),
            Type::Complex => ("complex", None),
        };
        without_nulls(json!({
            "name": attribute.name, "type": of, "referenceTypes": refers_to, "multiValued": attribute.is_list,
            "required": attribute.of == Type::Name, "caseExact": attribute.is_case_exact(), "returned": "default",
            "mutability": if is_read_only { "readOnly" } else { "readWrite" },
            "uniqueness": if attribute.of == Type::Name { "server" } else { "none" },
            "subAttributes": (attribute.of == Type::Complex).then(|| definitions(attribute.parts, is_read_only)),
        }))
    };
    attributes.iter().filter(|attribute| attribute.name != ENTERPRISE).map(define).collect()
}
