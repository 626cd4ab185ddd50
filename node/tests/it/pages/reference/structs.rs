//! Reads the public fields of structs, with doc comments and attributes, from source that rustfmt has formatted.

use std::collections::BTreeMap;

#[derive(Default)]
pub struct Field {
    pub name: String,
    pub type_name: String,
    pub doc: String,
    pub has_default: bool,
    is_skipped: bool,
}

/// The fields of each public struct in `source`, by the struct's name.
pub fn parse(source: &str) -> BTreeMap<String, Vec<Field>> {
    let structs = source.split("\npub struct ").skip(1).filter_map(|rest| {
        let (name, body) = rest.split_once("\n}")?.0.split_once(" {\n")?;
        Some((name.to_owned(), fields(body)))
    });
    structs.collect()
}

fn fields(body: &str) -> Vec<Field> {
    let (mut fields, mut next) = (Vec::new(), Field::default());
    for line in body.lines().map(str::trim) {
        if let Some(doc) = line.strip_prefix("///") {
            next.doc = format!("{}{doc}", next.doc).trim().to_owned();
        } else if line.starts_with("#[") {
            next.has_default |= line.starts_with("#[serde(default");
            next.is_skipped |= line == "#[serde(skip)]";
        } else if let Some((name, type_name)) = line.trim_end_matches(',').split_once(": ") {
            let field = std::mem::take(&mut next);
            if let Some(name) = name.strip_prefix("pub ").filter(|_| !field.is_skipped) {
                fields.push(Field { name: name.to_owned(), type_name: type_name.to_owned(), ..field });
            }
        }
    }
    fields
}

#[test]
fn public_fields_are_read_with_their_doc_comments() {
    let structs = parse(
        "\npub struct A {\n    /// One,\n    /// two: three.\n    #[serde(default)]\n    pub a: Vec<B>,\n    \
         /// Hidden.\n    pub(super) b: u8,\n    pub c: u8,\n}\n",
    );
    let found: Vec<_> =
        structs["A"].iter().map(|f| (&*f.name, &*f.type_name, &*f.doc, f.has_default)).collect();
    assert_eq!(found, [("a", "Vec<B>", "One, two: three.", true), ("c", "u8", "", false)]);
}
