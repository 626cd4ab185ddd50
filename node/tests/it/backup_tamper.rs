//! Tampering by somebody who can write to the directory of backups: an old state passed off as the newest, files that are
//! swapped, copied from elsewhere, truncated or edited, and an encrypted backup replaced by a plain one. `verify` and
//! `restore` refuse each with a stable code. They cannot detect that the whole directory was replaced by an older copy of
//! it.

use std::path::{Path, PathBuf};

use only1mcp_backup::{Manifest, ManifestMac, Protection, Target};
use only1mcp_domain::audit::event_digest;
use serde_json::Value;

use crate::backup_copy::{Node, config};
use crate::cluster::run;

/// Two backups in one encrypted directory, and further directories of backups to copy files from.
struct World {
    directory: tempfile::TempDir,
    config: String,
    old: Manifest,
    new: Manifest,
}

/// Plain SHA3-256, which is also the digest of events.
fn sha3(bytes: &[u8]) -> String {
    event_digest(bytes).to_string()
}

fn copy_directory(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        match entry.file_type().unwrap().is_dir() {
            true => copy_directory(&entry.path(), &target),
            false => drop(std::fs::copy(entry.path(), target).unwrap()),
        }
    }
}

fn path(place: &Path, part: &str, name: &str) -> PathBuf {
    place.join(part).join(name)
}

fn manifest(place: &Path, of: &Manifest) -> PathBuf {
    path(place, "manifests", &format!("{}.json", of.name()))
}

/// The path of a backup's image, which is named by a hash of the backup's name.
fn image(place: &Path, of: &Manifest) -> PathBuf {
    let hash = sha3(format!("only1mcp backup image {}", of.name()).as_bytes());
    path(place, "images", &hash)
}

fn segment(place: &Path, of: &Manifest, number: usize) -> PathBuf {
    path(place, "segments", &of.segments[number].address)
}

fn swap(one: &Path, other: &Path) {
    let (first, second) = (std::fs::read(one).unwrap(), std::fs::read(other).unwrap());
    std::fs::write(one, second).unwrap();
    std::fs::write(other, first).unwrap();
}

fn cut(file: &Path) {
    let content = std::fs::read(file).unwrap();
    std::fs::write(file, &content[..content.len() * 2 / 3]).unwrap();
}

fn edit(file: &Path, from: &str, to: &str) {
    let text = std::fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "{text}");
    std::fs::write(file, text.replacen(from, to, 1)).unwrap();
}

/// Edits a manifest to claim that it is the newest, with a matching hash. With `sealed` it keeps its old seal.
fn raise(file: &Path, sealed: bool) {
    let text = std::fs::read_to_string(file).unwrap();
    let (manifest, rest) = text.strip_prefix("{\"manifest\":").unwrap().rsplit_once(",\"sha3\":").unwrap();
    let made = serde_json::from_str::<Value>(manifest).unwrap()["created_at_ms"].clone();
    let manifest = manifest.replace(&format!("\"created_at_ms\":{made}"), "\"created_at_ms\":99999999999999");
    let hash = sha3(manifest.as_bytes());
    let seal = rest.split_once(',').map(|(_, seal)| format!(",{seal}")).filter(|_| sealed);
    let seal = seal.unwrap_or_else(|| "}\n".to_owned());
    std::fs::write(file, format!("{{\"manifest\":{manifest},\"sha3\":\"{hash}\"{seal}")).unwrap();
}

fn strip(file: &Path) {
    let text = std::fs::read_to_string(file).unwrap();
    let (before, _) = text.split_once(",\"seal\":").unwrap();
    std::fs::write(file, format!("{before}}}\n")).unwrap();
}

impl World {
    async fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let config = config(directory.path());
        let keys = Protection::load(Path::new(&config)).unwrap();
        let node = Node::start().await;
        node.events(9).await;
        let back_up = async |place: &str, protection: &Protection| {
            node.back_up(&directory.path().join(place), protection).await.unwrap().manifest
        };
        let old = back_up("good", &keys).await;
        node.events(8).await;
        let new = back_up("good", &keys).await;
        back_up("other", &keys).await;
        back_up("clear", &Protection::Plaintext).await;
        node.handle.shutdown().await.unwrap();
        Self { directory, config, old, new }
    }

    fn place(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Copies the intact directory of backups and tampers with the copy.
    fn tampered(&self, tamper: impl FnOnce(&Self, &Path)) -> PathBuf {
        let place = self.place("bad");
        if place.exists() {
            std::fs::remove_dir_all(&place).unwrap();
        }
        copy_directory(&self.place("good"), &place);
        tamper(self, &place);
        place
    }

    async fn verify(&self, place: &Path, more: &[&str]) -> (bool, String) {
        let place = place.to_str().unwrap();
        run(&[&["ctl", "backup", "verify", "--from", place, "--keys", &self.config], more].concat()).await
    }

    async fn restore(&self, place: &Path, more: &[&str]) -> (bool, String) {
        let place = place.to_str().unwrap();
        run(&[&["restore", "--from", place, "--config", &self.config], more].concat()).await
    }
}

type Tamper = fn(&World, &Path);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tampered_backups_are_refused_with_a_code() {
    let world = World::start().await;
    let (sound, output) = world.verify(&world.place("good"), &[]).await;
    assert!(sound, "{output}");
    let cases: [(&str, &str, Tamper); 17] = [
        ("an old manifest that says it is the newest", "MANIFEST_FORGED", |w, p| {
            raise(&manifest(p, &w.old), true)
        }),
        ("an old manifest in the place of the newest", "MANIFEST_FORGED", |w, p| {
            std::fs::copy(manifest(p, &w.old), manifest(p, &w.new)).unwrap();
        }),
        ("another place's key ring", "MANIFEST_FORGED", |w, p| {
            std::fs::copy(w.place("other").join("key-ring"), p.join("key-ring")).unwrap();
        }),
        ("an edited manifest", "MANIFEST_DAMAGED", |w, p| {
            edit(&manifest(p, &w.new), "\"epoch\":1", "\"epoch\":2");
        }),
        ("a manifest that is cut off", "MANIFEST_DAMAGED", |w, p| cut(&manifest(p, &w.new))),
        ("no manifest has a seal", "MANIFEST_UNSEALED", |w, p| {
            strip(&manifest(p, &w.old));
            strip(&manifest(p, &w.new));
        }),
        ("images that changed places", "IMAGE_INVALID", |w, p| swap(&image(p, &w.old), &image(p, &w.new))),
        ("an older image in the place of the newest", "IMAGE_INVALID", |w, p| {
            std::fs::copy(image(p, &w.old), image(p, &w.new)).unwrap();
        }),
        ("another place's image of the same state", "IMAGE_INVALID", |w, p| {
            std::fs::copy(image(&w.place("other"), &w.new), image(p, &w.new)).unwrap();
        }),
        ("an image that is cut off", "IMAGE_INVALID", |w, p| cut(&image(p, &w.new))),
        ("segments that changed places", "SEGMENT_INVALID", |w, p| {
            swap(&segment(p, &w.new, 0), &segment(p, &w.new, 1));
        }),
        ("a segment that is cut off", "SEGMENT_INVALID", |w, p| cut(&segment(p, &w.new, 1))),
        ("a segment in the clear", "SEGMENT_INVALID", |w, p| {
            std::fs::copy(segment(&w.place("clear"), &w.new, 1), segment(p, &w.new, 1)).unwrap();
        }),
        ("an edited key ring", "KEY_RING_INVALID", |_, p| {
            edit(&p.join("key-ring"), "\"backup\"", "\"other\"")
        }),
        ("a key ring that is cut off", "KEY_RING_INVALID", |_, p| cut(&p.join("key-ring"))),
        ("no key ring any more", "NOT_ENCRYPTED", |_, p| std::fs::remove_file(p.join("key-ring")).unwrap()),
        ("a backup in the clear in its stead", "NOT_ENCRYPTED", |w, p| {
            std::fs::remove_dir_all(p).unwrap();
            copy_directory(&w.place("clear"), p);
        }),
    ];
    for (what, code, tamper) in cases {
        let place = world.tampered(tamper);
        let (valid, output) = world.verify(&place, &[]).await;
        assert!(!valid && output.contains(code), "{what}: {output}");
        let (restored, output) = world.restore(&place, &[]).await;
        assert!(!restored && output.contains(code), "{what}: {output}");
        assert!(!world.place("data").exists(), "{what}: a data directory was created");
    }
    std::fs::write(world.place("lost.yaml"), "keys: { file: lost.keys }").unwrap();
    let lost = Protection::load(&world.place("lost.yaml")).unwrap();
    let error = Target::create(world.place("good").to_str().unwrap(), &lost).await.unwrap_err().to_string();
    assert!(error.contains("KEY_MISSING") && !error.contains("keys init"), "{error}");
}

/// Even without keys it is reported that the key ring is missing.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unsealed_manifest_is_used_only_when_named() {
    let world = World::start().await;
    let keys = Protection::load(Path::new(&world.config)).unwrap();
    // A manifest without a seal, as older versions wrote it, or an old one that claims to be the newest.
    for raised in [false, true] {
        let place = world.tampered(|w, p| match raised {
            true => raise(&manifest(p, &w.old), false),
            false => strip(&manifest(p, &w.old)),
        });
        let target = Target::existing(place.to_str().unwrap(), &keys).await.unwrap();
        assert_eq!(target.newest().unwrap(), world.new, "raised: {raised}");
        assert_eq!(target.manifest(&world.old.name()).unwrap().seal, ManifestMac::Missing);
        let (valid, output) = world.verify(&place, &[]).await;
        assert_eq!((valid, output.contains("MANIFEST_UNSEALED")), (!raised, true), "{output}");
        let listed = run(&["ctl", "backup", "list", "--from", place.to_str().unwrap()]).await;
        assert!(
            listed.0 && listed.1.contains("MANIFEST_UNSEALED") && listed.1.contains("unchecked"),
            "{}",
            listed.1
        );
    }
    let place = world.tampered(|w, p| raise(&manifest(p, &w.old), true));
    let at = place.to_str().unwrap();
    let (_, output) = run(&["ctl", "backup", "list", "--from", at, "--keys", &world.config]).await;
    assert!(output.contains("MANIFEST_FORGED") && output.contains("sealed"), "{output}");
    let place = world.tampered(|_, p| std::fs::remove_file(p.join("key-ring")).unwrap());
    for command in ["list", "verify"] {
        let (_, output) = run(&["ctl", "backup", command, "--from", place.to_str().unwrap()]).await;
        assert!(output.contains("KEY_RING_MISSING"), "{command}: {output}");
    }

    let place = world.tampered(|w, p| strip(&manifest(p, &w.old)));
    let name = world.old.name();
    let (valid, output) = world.verify(&place, &["--at", &name]).await;
    assert!(valid && output.contains("MANIFEST_UNSEALED"), "{output}");
    let (restored, output) = world.restore(&place, &["--at", &name]).await;
    assert!(restored && output.contains("MANIFEST_UNSEALED"), "{output}");
}
