//! What the tests share: where values come from, and short ways to read a text.

use std::path::Path;

use only1mcp_files::{Document, Sources, read};
use only1mcp_proto::admin as pb;
use pb::record::Kind;

/// The variables `NAME` and `EMPTY`, and the file `token`.
pub struct Known;

impl Sources for Known {
    fn variable(&self, name: &str) -> Result<String, String> {
        match name {
            "NAME" => Ok("value".into()),
            "EMPTY" => Ok(String::new()),
            _ => Err(format!("there is no variable {name}")),
        }
    }

    fn file(&self, path: &Path) -> Result<String, String> {
        match path.to_str() {
            Some("token") => Ok("from the file\n".into()),
            _ => Err(format!("{}: no such file", path.display())),
        }
    }
}

pub fn document(text: &str) -> Document {
    read("f.yaml", text, "acme", &Known).unwrap_or_else(|faults| panic!("{faults:?}"))
}

pub fn records(text: &str) -> Vec<pb::Record> {
    document(text).records.into_iter().map(|wanted| wanted.record).collect()
}

/// The faults of a text, one a line.
pub fn faults(text: &str) -> String {
    let faults = read("f.yaml", text, "acme", &Known).expect_err(text);
    faults.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

pub fn kinds(text: &str) -> Vec<Kind> {
    records(text).into_iter().filter_map(|record| record.kind).collect()
}
