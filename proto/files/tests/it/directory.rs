//! Files as people save them, and directories of them.

use std::fs;

use only1mcp_files::Document;

use crate::world::{Known, records};

const NOTE: &str = "notes:\n  - id: é\n    title: Größe\n    description: |\n      one\n      two\n";

#[test]
fn files_read_the_same_however_they_are_saved() {
    let directory = tempfile::tempdir().unwrap();
    let windows = NOTE.replace('\n', "\r\n");
    let utf16 = |text: &str, big: bool| {
        let mark = std::iter::once(0xfeff).chain(text.encode_utf16());
        mark.flat_map(|unit| if big { unit.to_be_bytes() } else { unit.to_le_bytes() }).collect::<Vec<u8>>()
    };
    let forms = [
        NOTE.as_bytes().to_vec(),
        windows.as_bytes().to_vec(),
        format!("\u{feff}{windows}").into_bytes(),
        utf16(&windows, false),
        utf16(NOTE, true),
    ];
    for bytes in forms {
        let file = directory.path().join("notes.yaml");
        fs::write(&file, &bytes).unwrap();
        let document = Document::load(&file, "acme", &Known).unwrap();
        let read: Vec<_> = document.records.into_iter().map(|wanted| wanted.record).collect();
        assert_eq!(read, records(NOTE), "{bytes:?}");
    }
    fs::write(directory.path().join("notes.yaml"), b"notes: [{id: a, title: Gr\xf6\xdfe}]").unwrap();
    let fault = Document::load(directory.path(), "acme", &Known).unwrap_err();
    assert!(fault[0].problem.contains("UTF-8"), "{fault:?}");
}

#[test]
fn directory_is_read_as_one_without_hidden_files() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    let load = || Document::load(directory.path(), "acme", &Known);
    write("README.md", "not: read");
    assert!(load().unwrap_err()[0].problem.contains("holds no file"));
    write("b.yaml", "source: repo\nnotes: [{id: b}]");
    write("sub/a.JSON", "{\"notes\": [{\"id\": \"a\"}]}");
    write(".git/c.yaml", "wrong");
    // A secret's file stands beside the file that names it.
    write("sub/up.yml", "upstreams: [{id: u, headers: {A: 'file:token'}}]");
    let faults = load().unwrap_err();
    assert!(faults[0].problem.ends_with("sub/token: no such file"), "{faults:?}");
    fs::remove_file(directory.path().join("sub/up.yml")).unwrap();
    let all = load().unwrap();
    assert_eq!((all.source.as_deref(), all.records.len()), (Some("repo"), 2));
    assert!(all.records[1].file.ends_with("a.JSON"), "{:?}", all.records[1].file);
    write("z.yaml", "source: other");
    assert!(load().unwrap_err()[0].problem.contains("source"));
}
