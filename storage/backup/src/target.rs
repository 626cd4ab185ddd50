//! A place of backups, opened with its keys: its manifests, images and segments.

use std::collections::BTreeSet;
use std::io::{self, BufReader, Read as _};
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits;
use only1mcp_keys::KeyRing;
use only1mcp_storage::{CompressedSegments, Encryptor, SegmentCopy, Segments, StorageError, StoredFile};

use crate::manifest::{Manifest, StoredManifest};
use crate::manifest_mac::{ManifestMac, Seals, UNSEALED};
use crate::place::{self, Part, Place};
use crate::protection::{self, OpenKeys, Protection};
use crate::warning::warn;

/// The largest manifest that is read. One with a million segments is smaller.
const MANIFEST_BYTES_MAX: u64 = 512 << 20;
const EXTENSION: &str = ".json";
const FRAME_BUFFER_BYTES: usize = 256 << 10;

/// The name of a manifest, and why it cannot be read.
pub type UnreadableManifest = (String, String);

#[derive(Debug)]
pub struct Target {
    place: Box<dyn Place>,
    stores: Stores,
    /// The key ring as it was when the place was opened for writing.
    ring: Option<KeyRing>,
    needs_previous_keys: bool,
}

struct Stores {
    segments: Arc<dyn Segments>,
    images: Arc<dyn Segments>,
    seals: Seals,
}

impl std::fmt::Debug for Stores {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Stores")
    }
}

impl Stores {
    fn open(place: &dyn Place, keys: Option<&Arc<Encryptor>>) -> Self {
        let files = |part| Arc::new(CompressedSegments::new(place.files(part), keys.cloned()));
        let seals = keys.map_or(Seals::None, |keys| Seals::Keys(keys.clone()));
        Self { segments: files(Part::Segments), images: files(Part::Images), seals }
    }
}

impl Target {
    /// Opens a directory or `s3://BUCKET/PREFIX` for writing, and creates it if needed.
    /// Errors: `protection` does not fit the backups that are there.
    pub async fn create(at: &str, protection: &Protection) -> anyhow::Result<Self> {
        let place = place::create(at)?;
        let opened = protection::begin(&*place, protection).await?;
        Ok(Self::with_keys(place, opened))
    }

    /// Opens a place for reading. Errors: it holds no backups, or the keys do not open them.
    pub async fn existing(at: &str, protection: &Protection) -> anyhow::Result<Self> {
        let place = place::existing(at)?;
        let opened = protection::open(&*place, protection).await?;
        Ok(Self::with_keys(place, opened))
    }

    /// Opens a place to read manifests only. This needs no keys, and does not check seals.
    pub fn listing(at: &str) -> anyhow::Result<Self> {
        let place = place::existing(at)?;
        let mut stores = Stores::open(&*place, None);
        if protection::is_encrypted(&*place)? {
            stores.seals = Seals::Unopened;
        }
        Ok(Self { place, stores, ring: None, needs_previous_keys: false })
    }

    fn with_keys(place: Box<dyn Place>, opened: Option<OpenKeys>) -> Self {
        let needs_previous_keys = opened.as_ref().is_some_and(|opened| opened.needs_previous);
        let (keys, ring) = OpenKeys::split(opened);
        let stores = Stores::open(&*place, keys.as_ref());
        Self { place, stores, ring, needs_previous_keys }
    }

    /// Whether only `keys.previous` opened the place.
    pub fn needs_previous_keys(&self) -> bool {
        self.needs_previous_keys
    }

    pub fn location(&self) -> &str {
        self.place.location()
    }

    pub(crate) fn place(&self) -> &dyn Place {
        &*self.place
    }

    /// Returns the names of all backups without reading them. Those of one cluster are in the order of its log.
    pub fn names(&self) -> anyhow::Result<Vec<String>> {
        let files = self.place.names(Part::Manifests)?;
        let mut names: Vec<String> =
            files.iter().filter_map(|file| file.strip_suffix(EXTENSION)).map(str::to_owned).collect();
        // Epochs are not padded.
        names.sort_by_key(String::len);
        Ok(names)
    }

    /// Whether a backup has a manifest, readable or not.
    pub fn has(&self, name: &str) -> anyhow::Result<bool> {
        Ok(self.names()?.iter().any(|listed| listed == name))
    }

    /// Deletes a backup, except for the files that it may share with others.
    pub(crate) fn delete(&self, name: &str) -> anyhow::Result<()> {
        self.place.remove(&manifest_file(name))?;
        Ok(self.images().remove(&image_address(name), SegmentCopy::Whole)?)
    }

    /// Returns the segments of the audit trail.
    pub fn segments(&self) -> &dyn Segments {
        &*self.stores.segments
    }

    /// Returns the images of the state, each under an address made from its backup's name.
    pub(crate) fn images(&self) -> &dyn Segments {
        &*self.stores.images
    }

    pub(crate) fn free_bytes(&self) -> anyhow::Result<Option<u64>> {
        self.place.free_bytes()
    }

    /// Returns the addresses of segments that need not be sent again. Segments of earlier backups are not opened, so
    /// that a backup does not slow down with history.
    pub(crate) fn present(&self, files: &[StoredFile]) -> anyhow::Result<BTreeSet<Digest>> {
        let mut present: BTreeSet<Digest> = self.segments().addresses()?.into_iter().collect();
        let unconfirmed = self.place.unconfirmed_segments()?;
        for file in files.iter().filter(|file| unconfirmed.contains(&file.address.to_string())) {
            if !file.exists(self.segments()) {
                present.remove(&file.address);
            }
        }
        Ok(present)
    }

    /// Writes the manifest, which completes a backup. Everything that it names must be stored and synced. Errors: the
    /// place's key ring was replaced while the backup was made.
    pub(crate) fn put_manifest(&self, manifest: &Manifest) -> anyhow::Result<()> {
        protection::ensure_unchanged(&*self.place, self.ring.as_ref())?;
        let file = manifest_file(&manifest.name());
        self.place.write(&file, &manifest.encode(&file, &self.stores.seals)?)
    }

    /// Returns all complete backups, the newest last, and the manifests that cannot be read. Manifests without a seal
    /// come first, because their time cannot be trusted.
    pub fn manifests(&self) -> anyhow::Result<(Vec<StoredManifest>, Vec<UnreadableManifest>)> {
        let (mut good, mut bad) = (Vec::new(), Vec::new());
        for name in self.names()? {
            match self.manifest(&name) {
                Ok(found) => good.push(found),
                // It was pruned meanwhile.
                Err(_) if !self.has(&name)? => {}
                Err(error) => bad.push((name, format!("{error:#}"))),
            }
        }
        good.sort_by_key(|StoredManifest { manifest, seal }| {
            (*seal != ManifestMac::Missing, manifest.created_at_ms, manifest.epoch, manifest.log_index)
        });
        Ok((good, bad))
    }

    /// Reads the manifest of a backup, by the backup's name or by the path of the file.
    pub fn manifest(&self, name: &str) -> anyhow::Result<StoredManifest> {
        let stem = Path::new(name).file_name().and_then(|name| name.to_str()).unwrap_or(name);
        let stem = stem.strip_suffix(EXTENSION).unwrap_or(stem);
        let file = manifest_file(stem);
        let read = || -> anyhow::Result<StoredManifest> {
            let bytes = self.place.read(&file, MANIFEST_BYTES_MAX)?.context("it is not there")?;
            let found = Manifest::decode(&bytes, &file, &self.stores.seals)?;
            let name = found.manifest.name();
            ensure!(name == stem, "it is the manifest of {name} (MANIFEST_MISPLACED)");
            Ok(found)
        };
        read().with_context(|| format!("{file} in {}", self.location()))
    }

    /// Returns the newest backup. Errors: there is none, or it is uncertain which one is the newest, because a manifest
    /// cannot be read or has no seal. So an old state is never taken for the newest.
    pub fn newest(&self) -> anyhow::Result<Manifest> {
        let (mut good, bad) = self.manifests()?;
        for (name, problem) in &bad {
            let is_older =
                good.iter().any(|found| found.seal != ManifestMac::Missing && found.manifest.follows(name));
            // The name of a forged manifest proves nothing: it may be the newest one, renamed.
            ensure!(
                is_older && problem.contains("(MANIFEST_DAMAGED)"),
                "backup {name} may be the newest: choose a backup with --at; {problem}"
            );
            warn(&format!("the older backup {name} cannot be restored: {problem}"));
        }
        match good.pop() {
            Some(StoredManifest { manifest, seal: ManifestMac::Missing }) => bail!(
                "it is uncertain which backup is the newest: manifests have no seal, the last of them {}. Choose a backup \
                 with --at ({UNSEALED})",
                manifest.name()
            ),
            Some(newest) => Ok(newest.manifest),
            None => bail!("{} holds no complete backup", self.location()),
        }
    }

    /// Returns the files that an interrupted transfer left behind.
    pub fn leftovers(&self) -> anyhow::Result<Vec<String>> {
        // Manifests are not read: each one lists every segment, and an unreadable one keeps its image too.
        let named: BTreeSet<String> =
            self.names()?.iter().map(|name| image_address(name).to_string()).collect();
        let images = self.place.names(Part::Images)?.into_iter().filter(|file| !named.contains(file));
        let parts = self.place.names(Part::Segments)?.into_iter().filter(|file| file.ends_with(".part"));
        let images = images.map(|file| format!("{}/{file}", Part::Images.name()));
        Ok(images.chain(parts.map(|file| format!("{}/{file}", Part::Segments.name()))).collect())
    }

    /// Removes images without a manifest. Parts of segments stay, because the next backup continues them.
    pub(crate) fn sweep(&self) -> anyhow::Result<()> {
        let images: Vec<String> =
            self.leftovers()?.into_iter().filter(|left| left.starts_with(Part::Images.name())).collect();
        self.place.sweep(&images)
    }

    /// Returns the frames of a backup's image as they were sent.
    pub fn frames(&self, manifest: &Manifest) -> anyhow::Result<Frames> {
        let content = ImageReader {
            files: self.stores.images.clone(),
            address: image_address(&manifest.name()),
            at: 0,
        };
        Ok(Frames { file: BufReader::with_capacity(FRAME_BUFFER_BYTES, content), left: manifest.image.bytes })
    }
}

fn manifest_file(name: &str) -> String {
    format!("{}/{name}{EXTENSION}", Part::Manifests.name())
}

/// Returns the address of a backup's image. It is bound to the backup's name, so that no other image can replace it.
pub(crate) fn image_address(name: &str) -> Digest {
    crate::manifest::digest_of(format!("only1mcp backup image {name}").as_bytes())
}

/// Reads the decrypted content of an image from its start.
struct ImageReader {
    files: Arc<dyn Segments>,
    address: Digest,
    at: u64,
}

impl io::Read for ImageReader {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let found = self.files.read(&self.address, SegmentCopy::Whole, self.at, into.len());
        let found = found.map_err(|error| match error {
            StorageError::Io { source, .. } => io::Error::new(source.kind(), source.to_string()),
            other => io::Error::other(other),
        })?;
        if let Some(start) = into.get_mut(..found.len()) {
            start.copy_from_slice(&found);
        }
        self.at = self.at.saturating_add(u64::try_from(found.len()).unwrap_or(u64::MAX));
        Ok(found.len())
    }
}

/// An iterator over the frames of an image. A frame is a length, followed by that many bytes.
pub struct Frames {
    file: BufReader<ImageReader>,
    left: u64,
}

impl Frames {
    fn read(&mut self) -> anyhow::Result<Bytes> {
        let mut frame = Vec::new();
        let mut length: u64 = 0;
        for shift in (0..35).step_by(7) {
            let mut byte = [0];
            self.file.read_exact(&mut byte)?;
            let [byte] = byte;
            frame.push(byte);
            length |= u64::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                break;
            }
        }
        // A frame ends with the row that exceeds its bound, so it can be larger than the bound.
        let max = u64::try_from(2 * limits::SNAPSHOT_FRAME_BYTES_MAX).unwrap_or(u64::MAX);
        ensure!(length <= max, "a frame of {length} bytes");
        let head = frame.len();
        frame.resize(head.saturating_add(usize::try_from(length)?), 0);
        if let Some(rest) = frame.get_mut(head..) {
            self.file.read_exact(rest)?;
        }
        Ok(frame.into())
    }
}

/// Ends after the number of bytes in the manifest, or with an error.
impl Iterator for Frames {
    type Item = anyhow::Result<Bytes>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.left == 0 {
            return None;
        }
        let read = self.read();
        match &read {
            Ok(frame) => self.left = self.left.saturating_sub(u64::try_from(frame.len()).unwrap_or(u64::MAX)),
            Err(_) => self.left = 0,
        }
        Some(read.context("the image is cut off or damaged"))
    }
}
