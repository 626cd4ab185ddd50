//! Reads what a verified assertion says of a person. It follows exact paths: nothing inside a `Signature` is signed.

use std::collections::BTreeMap;

use crate::encryption::decrypt_children;
use crate::error::{SamlError, refused};
use crate::key::ServiceKey;
use crate::service::is_name;
use crate::xml::{Node, at};

const TRANSIENT: &str = "urn:oasis:names:tc:SAML:2.0:nameid-format:transient";

/// What the provider has signed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assertion {
    /// Empty if the assertion has no `NameID`.
    pub name_id: String,
    /// Whether `name_id` is missing or changes with each login, so that it cannot identify a person.
    pub is_transient: bool,
    /// By `Name`, and by `FriendlyName` where that is no attribute's `Name`. Empty values are left out.
    pub attributes: BTreeMap<String, Vec<String>>,
    /// How the person logged in (`AuthnContextClassRef`), or empty.
    pub context: String,
}

impl Assertion {
    pub(crate) fn read(mut assertion: Node, key: Option<&ServiceKey>) -> Result<Self, SamlError> {
        for child in &mut assertion.children {
            match child.local_name.as_str() {
                "Subject" => decrypt_children(child, "EncryptedID", "NameID", key)?,
                "AttributeStatement" => decrypt_children(child, "EncryptedAttribute", "Attribute", key)?,
                _ => {}
            }
        }
        let assertion = &assertion;
        let name = match at(assertion, &["Subject", "NameID"]).as_slice() {
            [] => None,
            [name] if is_name(&name.text) && name.children.is_empty() => Some(*name),
            _ => return Err(refused("the assertion has no usable NameID")),
        };
        if at(assertion, &["AuthnStatement"]).is_empty() {
            return Err(refused("the assertion does not say that anybody logged in"));
        }
        let contexts = at(assertion, &["AuthnStatement", "AuthnContext", "AuthnContextClassRef"]);
        let mut attributes = attributes_by(assertion, "FriendlyName");
        attributes.extend(attributes_by(assertion, "Name"));
        Ok(Self {
            name_id: name.map(|name| name.text.clone()).unwrap_or_default(),
            is_transient: name.is_none_or(|name| name.attr("Format") == Some(TRANSIENT)),
            attributes,
            context: contexts.first().map(|context| context.text.trim().to_owned()).unwrap_or_default(),
        })
    }
}

/// An attribute may come once with all its values, or once for each.
fn attributes_by(assertion: &Node, key: &str) -> BTreeMap<String, Vec<String>> {
    let mut found = BTreeMap::<String, Vec<String>>::new();
    for attribute in at(assertion, &["AttributeStatement", "Attribute"]) {
        let Some(name) = attribute.attr(key) else { continue };
        // The value of `eduPersonTargetedID` is a `NameID`.
        let values =
            [at(attribute, &["AttributeValue"]), at(attribute, &["AttributeValue", "NameID"])].concat();
        let texts = values.into_iter().map(|value| value.text.clone()).filter(|text| !text.trim().is_empty());
        found.entry(name.to_owned()).or_default().extend(texts);
    }
    found
}
