//! Images that a file names with `file:PATH`, and that a record holds as a `data:` URL.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

const IMAGE_BYTES_MAX: usize = 32 << 10;

/// Reads as much of an image file as is needed to use it or to find it too large.
/// Errors: why it cannot be read.
pub fn read_image(path: &Path) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let read =
        File::open(path).and_then(|file| file.take(IMAGE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    read.map(|_| bytes).map_err(|error| format!("{}: {error}", path.display()))
}

/// Errors: the name has no extension of a supported format, or the image is too large.
pub(crate) fn data_url(path: &Path, bytes: &[u8]) -> Result<String, String> {
    let extension = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
    let format = match extension.as_str() {
        "png" => "png",
        "jpg" | "jpeg" => "jpeg",
        "webp" => "webp",
        "svg" => "svg+xml",
        _ => return Err(format!("{} is not a .png, .jpg, .webp or .svg file", path.display())),
    };
    if bytes.len() > IMAGE_BYTES_MAX {
        return Err(format!("{} is larger than {} KiB", path.display(), IMAGE_BYTES_MAX >> 10));
    }
    Ok(format!("data:image/{format};base64,{}", STANDARD.encode(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_bytes_max() {
        let file = tempfile::Builder::new().suffix(".PNG").tempfile().unwrap();
        for (size, fits) in [(IMAGE_BYTES_MAX, true), (IMAGE_BYTES_MAX + 1, false)] {
            std::fs::write(file.path(), vec![0xff; size]).unwrap();
            assert_eq!(data_url(file.path(), &read_image(file.path()).unwrap()).is_ok(), fits);
        }
        assert!(data_url(Path::new("logo.gif"), b"GIF").is_err());
    }
}
