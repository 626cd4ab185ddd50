//! The comments of the `.proto` files.

use prost_reflect::FileDescriptor;

/// Returns the comment above the declaration at `path`, with its lines joined; empty if it has none.
pub(super) fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let mut locations = file.file_descriptor_proto().source_code_info.iter().flat_map(|info| &info.location);
    let text = locations.find(|location| location.path == path).map_or("", |found| found.leading_comments());
    let paragraphs = text.split("\n\n").map(|lines| lines.split_whitespace().collect::<Vec<_>>().join(" "));
    escape_comment_ends(paragraphs.collect::<Vec<_>>().join("\n\n").trim())
}

/// Generators copy descriptions into block comments, which a star before a slash would end. Such a code span becomes
/// HTML, where the star can be an entity.
fn escape_comment_ends(text: &str) -> String {
    let spans = text.split('`').skip(1).step_by(2).filter(|span| span.contains("*/"));
    spans.fold(text.to_owned(), |text, span| {
        text.replace(&format!("`{span}`"), &format!("<code>{}</code>", span.replace('*', "&#42;")))
    })
}

/// Joins the texts that are not empty as paragraphs.
pub(super) fn paragraphs(texts: &[&str]) -> String {
    texts.iter().copied().filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n\n")
}
