//! Reads the XML that S3 and STS return.

use quick_xml::Reader;
use quick_xml::events::Event;

/// Returns the raw contents of the elements of that name, in document order. A document that is broken ends there.
pub(super) fn elements<'x>(xml: &'x str, name: &str) -> Vec<&'x str> {
    let (mut reader, mut found) = (Reader::from_str(xml), Vec::new());
    loop {
        match reader.read_event() {
            Ok(Event::Start(start)) if start.local_name().as_ref() == name.as_bytes() => {
                let Ok(span) = reader.read_to_end(start.name()) else { return found };
                let range = usize::try_from(span.start).ok().zip(usize::try_from(span.end).ok());
                found.extend(range.and_then(|(start, end)| xml.get(start..end)));
            }
            Ok(Event::Eof) | Err(_) => return found,
            Ok(_) => {}
        }
    }
}

/// Returns the path and the text of each element that has text, sorted; `None` unless the XML is well-formed and complete.
pub(super) fn values(xml: &str) -> Option<Vec<(String, String)>> {
    let (mut reader, mut path, mut found) = (Reader::from_str(xml), Vec::new(), Vec::new());
    loop {
        match reader.read_event().ok()? {
            Event::Start(start) => {
                path.push(String::from_utf8_lossy(start.local_name().as_ref()).into_owned())
            }
            Event::End(_) => drop(path.pop()),
            Event::Text(text) if !text.trim_ascii().is_empty() => {
                found.push((path.join("/"), String::from_utf8_lossy(text.trim_ascii()).into_owned()));
            }
            Event::Eof => break,
            _ => {}
        }
    }
    found.sort();
    path.is_empty().then_some(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_comments_and_order_make_no_difference() {
        let xml = r#"<C xmlns="urn:s3"><!-- <Rule> --><Rule xmlns="urn:s3"><ID>a</ID> <Days>1</Days></Rule><Rule/></C>"#;
        assert_eq!(elements(xml, "Rule"), ["<ID>a</ID> <Days>1</Days>"]);
        assert_eq!(values("<ID>a</ID> <Days>1</Days>"), values("<Days>1</Days><ID>a</ID>"));
        assert_eq!(values("<C><Rule><ID>a</ID></Rule>"), None);
    }
}
