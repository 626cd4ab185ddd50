//! Turns the markers in the `.proto` files into the table of `src/markers.rs`, which describes them.

use std::collections::BTreeMap;
use std::error::Error;

use prost_types::FileDescriptorSet;
use protox::prost_reflect::DescriptorPool;

/// Removes the markers from the comments in `set`, and returns them as a Rust array that is sorted by field.
pub fn take(set: &mut FileDescriptorSet) -> Result<String, Box<dyn Error>> {
    let mut names = BTreeMap::new();
    for message in DescriptorPool::from_file_descriptor_set(set.clone())?.all_messages() {
        let file = message.parent_file().name().to_owned();
        let fields = message.fields().map(|field| (field.path().to_vec(), field.full_name().to_owned()));
        let oneofs = message.oneofs().map(|oneof| (oneof.path().to_vec(), oneof.full_name().to_owned()));
        names.extend(fields.chain(oneofs).map(|(path, name)| ((file.clone(), path), name)));
    }
    let mut rows = BTreeMap::new();
    for file in &mut set.file {
        let file_name = file.name().to_owned();
        for at in file.source_code_info.iter_mut().flat_map(|info| &mut info.location) {
            let Some(comment) = at.trailing_comments.take_if(|text| text.starts_with(" +")) else { continue };
            let name = names.get(&(file_name.clone(), at.path.clone()));
            let name = name.ok_or_else(|| format!("{file_name}:{comment} follows no field or oneof"))?;
            let values = comment.split_whitespace().map(|marker| {
                initializer(marker).ok_or_else(|| format!("{name} has the unknown marker {marker}"))
            });
            rows.insert(name, values.collect::<Result<String, _>>()?);
        }
    }
    let rows =
        rows.iter().map(|(name, values)| format!("({name:?}, Markers {{ {values}..Markers::NONE }}),\n"));
    Ok(format!("[\n{}]", rows.collect::<String>()))
}

fn initializer(marker: &str) -> Option<String> {
    Some(match marker.split_once('=').unwrap_or((marker, "")) {
        ("+required", "") => "is_required: true, ".to_owned(),
        ("+unchecked", "") => "is_checked: false, ".to_owned(),
        ("+existing", "") => "must_exist: true, ".to_owned(),
        ("+not_blank", "") => "is_never_blank: true, ".to_owned(),
        ("+kept", "") => "omitted: Omitted::Kept, ".to_owned(),
        ("+guard", "") => "omitted: Omitted::Guard, ".to_owned(),
        ("+guards", "") => "omitted: Omitted::Guards, ".to_owned(),
        ("+while", condition) => format!("kept_while: {condition:?}, "),
        ("+ref", kind) => format!("target: Some(Target::Record({kind:?})), "),
        ("+names", name) => format!("target: Some(Target::{}), ", camel_case(name)),
        ("+keys", name) => format!("key_target: Some(Target::{}), ", camel_case(name)),
        _ => return None,
    })
}

fn camel_case(name: &str) -> String {
    let words = name.split('_').filter_map(|word| word.split_at_checked(1));
    words.map(|(first, rest)| first.to_uppercase() + rest).collect()
}
