//! Parses a document with the signature library's parser, which is strict and resolves namespaces.

use std::collections::BTreeMap;

use bergshamra::xml::{Document, NodeId, uppsala};
use saml_rs::binding::xml_escape;

use crate::error::{MALFORMED, SamlError, refused, require};
use crate::xml::Node;

pub(crate) const PROTOCOL: &str = "urn:oasis:names:tc:SAML:2.0:protocol";
pub(crate) const ASSERTION: &str = "urn:oasis:names:tc:SAML:2.0:assertion";
pub(crate) const DSIG: &str = "http://www.w3.org/2000/09/xmldsig#";
/// Canonicalization can repeat every declaration in scope for every element, so these bound its cost.
const DECLARATIONS_MAX: usize = 64;
const DECLARATION_BYTES_MAX: usize = 512;

/// Parses text that has passed [`crate::xml::parse`], which bounds its size and depth.
pub(crate) fn parse(text: &str) -> Result<Document<'_>, SamlError> {
    let document = uppsala::parse(text).map_err(|_| refused(MALFORMED))?;
    let is_bounded = is_bounded(&document, document.root(), 0);
    require(is_bounded, "the response has too many namespace declarations, or one that is too long")?;
    Ok(document)
}

fn is_bounded(document: &Document<'_>, id: NodeId, inherited: usize) -> bool {
    let own =
        document.element(id).map(|element| element.namespace_declarations.as_slice()).unwrap_or_default();
    let in_scope = inherited + own.len();
    in_scope <= DECLARATIONS_MAX
        && own.iter().all(|(prefix, uri)| prefix.len() + uri.len() <= DECLARATION_BYTES_MAX)
        && document.children_iter(id).all(|child| is_bounded(document, child, in_scope))
}

/// Finds `node` in the other parser's tree. Both must agree on where it starts and ends.
pub(crate) fn locate(document: &Document<'_>, node: &Node, namespace: &str) -> Option<NodeId> {
    let candidates = document.get_elements_by_tag_name_ns(namespace, &node.local_name);
    candidates.into_iter().find(|id| document.node_range(*id) == Some(node.start..node.end))
}

/// The declarations on these elements as XML attributes. Later elements override earlier ones.
pub(crate) fn declarations(document: &Document<'_>, ids: &[NodeId]) -> String {
    let all =
        ids.iter().filter_map(|id| document.element(*id)).flat_map(|element| &element.namespace_declarations);
    let in_scope: BTreeMap<&str, &str> = all.map(|(prefix, uri)| (&**prefix, &**uri)).collect();
    let attribute = |(prefix, uri): (&str, &str)| {
        let colon = if prefix.is_empty() { "" } else { ":" };
        format!(" xmlns{colon}{prefix}=\"{}\"", xml_escape(uri))
    };
    in_scope.into_iter().map(attribute).collect()
}
