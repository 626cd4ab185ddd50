//! Reads XML with the library's own parser, so that what it checks and what we read is the same tree.

use base64::Engine as _;
pub(crate) use saml_rs::xml::dom::Node;
use saml_rs::xml::{XmlLimits, dom};

/// Real documents are about ten deep, and trees are walked by recursion.
const DEPTH_MAX: usize = 32;

/// Returns the root of a document of at most 1 MiB, which has no document type and so no entities.
pub(crate) fn parse(xml: &str) -> Result<Node, saml_rs::SamlError> {
    Ok(dom::parse_with_limits(xml, XmlLimits { max_depth: DEPTH_MAX, ..XmlLimits::default() })?.root)
}

/// Drops a byte order mark and white space from the start.
pub(crate) fn bare(xml: &str) -> &str {
    xml.trim_start_matches(|first: char| first == '\u{feff}' || first.is_ascii_whitespace())
}

/// The elements that a path of children leads to.
pub(crate) fn at<'n>(node: &'n Node, path: &[&str]) -> Vec<&'n Node> {
    path.iter().fold(vec![node], |found, name| {
        found.into_iter().flat_map(|node| &node.children).filter(|child| child.local_name == *name).collect()
    })
}

/// The element that a path of children leads to, if there is exactly one.
pub(crate) fn only<'n>(node: &'n Node, path: &[&str]) -> Option<&'n Node> {
    match at(node, path).as_slice() {
        [only] => Some(only),
        _ => None,
    }
}

/// The elements of this name at any depth, `node` included.
pub(crate) fn anywhere<'n>(node: &'n Node, name: &str) -> Vec<&'n Node> {
    let below = node.children.iter().flat_map(|child| anywhere(child, name));
    (node.local_name == name).then_some(node).into_iter().chain(below).collect()
}

/// Decodes base64 that may be broken into lines.
pub(crate) fn decoded(text: &str) -> Option<Vec<u8>> {
    base64::engine::general_purpose::STANDARD.decode(text.split_ascii_whitespace().collect::<String>()).ok()
}
