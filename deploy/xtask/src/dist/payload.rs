//! What every package holds, laid out as below `/usr`: the stripped binary, the clients, man pages, completions and documents.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::clients;
use super::release::Release;
use super::tree::{self, Tree};
use crate::run::Cmd;

pub const BINARY: &str = "bin/only1mcp";
pub const DOCUMENTS: &str = "share/doc/only1mcp";
/// Where a node looks for the files that it offers to developers.
pub const CLIENTS: &str = "share/only1mcp/clients";
pub const NOTICES: &str = "THIRD-PARTY";
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/only1mcp"),
    ("zsh", "share/zsh/site-functions/_only1mcp"),
    ("fish", "share/fish/vendor_completions.d/only1mcp.fish"),
];

/// Returns the directory that holds it.
pub fn assemble(release: &Release, binary: &Path, notices: &str) -> Result<PathBuf> {
    let payload = Tree::new(release.work.join("payload").join(release.stem()))?;
    let program = payload.place(BINARY)?;
    Cmd::new("strip")
        .args(["--strip-all", "--remove-section=.comment", "-o"])
        .args([&program, binary])
        .read()
        .with_context(|| format!("{} is not a program for this machine", binary.display()))?;
    let (said, wanted) =
        (Cmd::new(&program).args(["--version"]).read()?, format!("only1mcp {}", release.version));
    ensure!(
        said.starts_with(&format!("{wanted} ")),
        "{} is not {wanted}: build it from this checkout",
        binary.display()
    );

    let man = payload.root.join("share/man/man1");
    Cmd::new(&program).args([Path::new("man"), &man]).read()?;
    Cmd::new("gzip").env("GZIP", "").args(["--no-name", "-9", "--recursive"]).args([man]).read()?;
    for (shell, file) in COMPLETIONS {
        payload.write(file, Cmd::new(&program).args(["completions", shell]).read()? + "\n")?;
    }
    payload.write(&format!("{DOCUMENTS}/{NOTICES}"), notices)?;
    for file in clients::FILES.map(|(file, _)| file).into_iter().chain([NOTICES]) {
        payload.copy(&release.made.join(file), &format!("{CLIENTS}/{file}"))?;
    }
    let copies = [
        ("LICENSE", "LICENSE"),
        ("deploy/debian/node.yaml", "examples/node.yaml"),
        ("deploy/systemd/only1mcp.service", "examples/only1mcp.service"),
        ("deploy/container/Containerfile", "examples/Containerfile"),
    ];
    for (from, to) in copies {
        payload.write(&format!("{DOCUMENTS}/{to}"), tree::read(&release.root.join(from))?)?;
    }
    for directory in ["manual", "monitoring"] {
        payload.copy(&release.root.join("deploy").join(directory), &format!("{DOCUMENTS}/{directory}"))?;
    }
    tree::remove(&payload.root.join(DOCUMENTS).join("monitoring/tests"))?;
    payload.write(
        &format!("{DOCUMENTS}/api/openapi.json"),
        Cmd::new(&program).args(["openapi"]).read()? + "\n",
    )?;
    for (name, text) in admin_protos(&release.root.join("proto/proto"))? {
        payload.write(&format!("{DOCUMENTS}/api/proto/{name}"), text)?;
    }
    payload.settle(release)?;
    Ok(payload.root)
}

/// Returns the `.proto` files of the admin services and all that they import, by name.
fn admin_protos(directory: &Path) -> Result<BTreeMap<String, String>> {
    let mut left = Vec::new();
    for entry in
        std::fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?
    {
        left.extend(entry?.file_name().into_string().ok().filter(|name| name.starts_with("admin")));
    }
    let mut files = BTreeMap::<String, String>::new();
    while let Some(name) = left.pop() {
        let text = tree::read(&directory.join(&name))?;
        let imports = text.lines().filter_map(|line| line.strip_prefix("import ")?.split('"').nth(1));
        left.extend(imports.filter(|import| !files.contains_key(*import)).map(str::to_owned));
        files.insert(name, text);
    }
    Ok(files)
}

pub fn tarball(release: &Release, payload: &Path) -> Result<()> {
    let archive = release.made.join(release.stem() + ".tar");
    let above = Tree::new(payload.with_file_name(""))?;
    above.tar(&archive, 0).args(["--create", &release.stem()]).read()?;
    tree::gzip(release, &archive).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shipped_protos_include_their_imports_and_no_internal_service() {
        let files = admin_protos(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../proto/proto")).unwrap();
        assert!(
            ["admin_roles.proto", "model.proto", "conditions.proto", "budgets.proto"]
                .iter()
                .all(|name| files.contains_key(*name))
        );
        assert!(!files.contains_key("peer.proto"));
    }
}
