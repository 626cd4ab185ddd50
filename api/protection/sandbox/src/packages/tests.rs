use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};

use super::mirror::mirror;
use super::{has_other_files, share};
use crate::Launch;

const PROJECT: &str = ".npm/_npx/1a2b";
const CODE: &str = ".npm/_npx/1a2b/node_modules/@mcp/memory/dist/index.js";
const DATA: &str = ".npm/_npx/1a2b/node_modules/@mcp/memory/dist/notes";
const INDEX: &str = ".npm/_cacache/index-v5/3c/4d/5e6f";

fn write(root: &Path, path: &str, text: &str) {
    fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
    fs::write(root.join(path), text).unwrap();
}

/// Returns an installation, and a home directory that shares it.
fn installed() -> (tempfile::TempDir, PathBuf, PathBuf) {
    let directory = tempfile::tempdir().unwrap();
    let (template, home) = (directory.path().join("template"), directory.path().join("home"));
    let project = template.join(PROJECT);
    write(&project, "package.json", r#"{"dependencies": {"@mcp/memory": "1"}}"#);
    let inventory = json!({"packages": {"node_modules/@mcp/memory": {}, "node_modules/zod": {}}});
    write(&project, "node_modules/.package-lock.json", &inventory.to_string());
    write(&project, "node_modules/zod/index.js", "1");
    fs::create_dir(project.join("node_modules/.bin")).unwrap();
    std::os::unix::fs::symlink("../@mcp/memory/dist/index.js", project.join("node_modules/.bin/memory"))
        .unwrap();
    for file in [CODE, ".cache/uv/archive-v0/x/lib/server.py", ".cache/browser/cookies"] {
        write(&template, file, "1");
    }
    share(&template, &home, &mut Launch::default()).unwrap();
    (directory, template, home)
}

#[test]
fn server_is_copied_and_its_dependencies_are_linked() {
    let (_directory, template, home) = installed();
    let real = |path: &str| home.join(path).canonicalize().unwrap();
    let project = real(PROJECT);
    assert!(project.join("node_modules/.bin/memory").canonicalize().unwrap().starts_with(real("")));
    for linked in
        [project.join("../node_modules/zod").canonicalize().unwrap(), real(".cache/uv/archive-v0/x")]
    {
        assert!(linked.starts_with(template.canonicalize().unwrap()));
    }
    let inventory: Value =
        serde_json::from_slice(&fs::read(project.join("node_modules/.package-lock.json")).unwrap()).unwrap();
    assert_eq!(inventory["packages"], json!({"node_modules/@mcp/memory": {}}));
    assert!(!home.join(".cache/browser").exists());
}

#[test]
fn update_renews_the_code_and_keeps_what_the_server_wrote() {
    let (_directory, template, home) = installed();
    write(&home, DATA, "mine");
    write(&home, INDEX, "1");
    // The kernel's file times advance in ticks.
    std::thread::sleep(Duration::from_millis(20));
    write(&template, CODE, "2");
    write(&template, DATA, "empty");
    write(&template, INDEX, "2");
    share(&template, &home, &mut Launch::default()).unwrap();
    assert_eq!(
        [CODE, DATA, INDEX].map(|path| fs::read_to_string(home.join(path)).unwrap()),
        ["2", "mine", "2"]
    );
}

#[test]
fn data_beside_the_code_follows_the_pinned_version() {
    let (_directory, template, home) = installed();
    write(&home, DATA, "mine");
    for (package, name) in
        [("@mcp/memory@2", "762b36c6d84ce12e"), ("--package=@mcp/memory@1", "c00a27b449dd28f4")]
    {
        let project = Path::new(".npm/_npx").join(name);
        mirror(&template.join(PROJECT), &template.join(&project), &|_, _| false).unwrap();
        let mut launch = Launch { command: vec!["npx".into(), package.into()], ..Launch::default() };
        share(&template, &home, &mut launch).unwrap();
        let notes = home.join(project).join("node_modules/@mcp/memory/dist/notes");
        assert_eq!(fs::read_to_string(notes).unwrap(), "mine");
        assert_eq!(launch.variables, [("npm_config_prefer_offline".into(), "true".into())]);
    }
    assert!(!home.join(DATA).exists());
}

#[test]
fn only_what_a_server_stores_is_data() {
    let has_data_after = |path: &str| {
        let (_directory, _, home) = installed();
        write(&home, path, "new");
        has_other_files(&home)
    };
    for path in ["tmp/a", ".npm/_logs/a.log", ".cache/uv/simple/a", ".npm/_npx/1a2b/package.json"] {
        assert!(!has_data_after(path), "{path}");
    }
    for path in ["notes", ".cache/browser/cookies", ".local/share/app/db", DATA, CODE] {
        assert!(has_data_after(path), "{path}");
    }
}
