//! Reads what a verified assertion says of a person. It follows exact paths: nothing inside a `Signature` is signed.

use std::collections::BTreeMap;

use crate::error::{SamlError, refused};
use crate::service::is_name;
use crate::xml::{Node, at};

const TRANSIENT: &str = "urn:oasis:names:tc:SAML:2.0:nameid-format:transient";

/// What the provider has signed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assertion {
    pub name_id: String,
    /// Whether `name_id` is another at each login, so that nobody can be known again by it.
    pub is_transient: bool,
    /// By `Name`, and by `FriendlyName` where that is no attribute's `Name`. Empty values are left out.
    pub attributes: BTreeMap<String, Vec<String>>,
    /// How the person logged in (`AuthnContextClassRef`), or empty.
    pub context: String,
}

impl Assertion {
    pub(crate) fn read(assertion: &Node) -> Result<Self, SamlError> {
        let name = match at(assertion, &["Subject", "NameID"]).as_slice() {
            [name] if is_name(&name.text) => *name,
            _ => return Err(refused("the assertion has no usable NameID")),
        };
        if at(assertion, &["AuthnStatement"]).is_empty() {
            return Err(refused("the assertion does not say that anybody logged in"));
        }
        let contexts = at(assertion, &["AuthnStatement", "AuthnContext", "AuthnContextClassRef"]);
        let mut attributes = attributes_by(assertion, "FriendlyName");
        attributes.extend(attributes_by(assertion, "Name"));
        Ok(Self {
            name_id: name.text.clone(),
            is_transient: name.attr("Format") == Some(TRANSIENT),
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
