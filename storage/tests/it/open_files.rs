//! Tests of files that are opened once: blobs of chunks, and the payloads of a segment.

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::SegmentCopy::Whole;
use only1mcp_storage::blob::{BlobKind, read_blob, write_blob};
use only1mcp_storage::chunked_blob::{CHUNKS_MAX, ChunkedBlob, write_chunked_blob};
use only1mcp_storage::{
    FileSegments, Key32, PayloadReader, SegmentName, Segments, StorageError, read_segment, stores,
};

use crate::calls::calls;
use crate::compressed::{compressing, content, disk, read_all, with_and_without_keys};
use crate::segments::seal;
use crate::support::{encryptor, is_corrupt};

fn address() -> Digest {
    BlobKind::Totals.address(&[1; 24])
}

fn open(files: &dyn Segments) -> ChunkedBlob {
    ChunkedBlob::open(files, &address()).unwrap().unwrap()
}

fn chunks_of(blob: &ChunkedBlob) -> Vec<Vec<u8>> {
    (0..blob.chunk_count()).map(|number| blob.read(number).unwrap()).collect()
}

#[test]
fn chunks_of_any_size_are_read_in_both_formats() {
    with_and_without_keys(|keys| {
        let (disk, chunks) = (disk(), [9, 0, 2_000, 49, 40_000, (2 << 20) + 1, 1, 0].map(content));
        let files = stores::segments(disk.segments(), keys);
        assert!(ChunkedBlob::open(&*files, &address()).unwrap().is_none());
        let check = || {
            assert!(chunks_of(&open(&*files)) == chunks);
            assert!(is_corrupt(&open(&*files).read(chunks.len())));
            assert!(read_blob(&*files, &address(), Whole).unwrap().unwrap().ends_with(&chunks.concat()));
            let stored = disk.segment_bytes(&address()).unwrap().len() as u64;
            assert_eq!(files.stored_bytes(&address()).unwrap(), Some(stored));
        };
        write_chunked_blob(&*files, &address(), &chunks).unwrap();
        check();
        files.enable_compression();
        assert!(files.compress(&address()).unwrap() > 0);
        check();
        write_chunked_blob(&*files, &address(), &chunks).unwrap();
        check();
        write_blob(&*files, &address(), b"no directory").unwrap();
        assert!(is_corrupt(&ChunkedBlob::open(&*files, &address())));
    });
}

#[test]
fn a_flipped_bit_changes_no_content_and_spares_the_other_chunks() {
    let (keys, chunks) = (encryptor(7), [vec![1; 2_100], vec![2; 2_100], vec![3; 2_100]]);
    for (keys, is_compressed) in [(Some(&keys), true), (None, true), (None, false)] {
        let disk = disk();
        let files = if is_compressed {
            compressing(disk.segments(), keys)
        } else {
            stores::segments(disk.segments(), keys)
        };
        write_chunked_blob(&*files, &address(), &chunks).unwrap();
        if let Some(keys) = keys {
            keys.use_key(9, Key32::take(&mut [9; 32])).unwrap();
            assert!(files.reencrypt(&address()).unwrap() > 0);
        }
        let mut was_lost = [false; 3];
        for byte in 0..disk.segment_bytes(&address()).unwrap().len() {
            disk.corrupt_segment(&address(), byte);
            assert!(read_blob(&*files, &address(), Whole).is_err(), "byte {byte}");
            if let Ok(Some(blob)) = ChunkedBlob::open(&*files, &address()) {
                let is_lost = |at: &usize| blob.read(*at).map(|read| assert!(read == chunks[*at])).is_err();
                let lost: Vec<usize> = (0..3).filter(is_lost).collect();
                assert!(lost.len() <= 1, "byte {byte}");
                lost.iter().for_each(|at| was_lost[*at] = true);
            }
            disk.corrupt_segment(&address(), byte);
        }
        assert_eq!(was_lost, [true; 3]);
    }
}

#[test]
fn an_open_blob_survives_key_rotation_replacement_and_removal() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), encryptor(7));
    let files = compressing(FileSegments::open(directory.path()).unwrap(), Some(&keys));
    let (chunks, old_key) = ([10, 5_000, 70_000].map(content), keys.current());
    write_chunked_blob(&*files, &address(), &chunks).unwrap();
    let before = open(&*files);
    keys.use_key(9, Key32::take(&mut [9; 32])).unwrap();
    files.reencrypt(&address()).unwrap();
    assert_eq!(files.sealed_under(&address(), Whole).unwrap(), [9].into());
    keys.forget(&[old_key].into());
    let after = open(&*files);
    write_chunked_blob(&*files, &address(), &[]).unwrap();
    assert_eq!(open(&*files).chunk_count(), 0);
    files.remove(&address(), Whole).unwrap();
    std::thread::scope(|scope| {
        for blob in [&before, &before, &after, &after] {
            scope.spawn(|| assert!(chunks_of(blob) == chunks));
        }
    });
}

#[test]
fn extended_chunks_max() {
    let (files, chunks) = (disk().segments(), vec![Vec::new(); CHUNKS_MAX + 1]);
    assert!(matches!(write_chunked_blob(&files, &address(), &chunks), Err(StorageError::TooLarge { .. })));
    write_chunked_blob(&files, &address(), &chunks[1..]).unwrap();
    assert_eq!(open(&files).chunk_count(), CHUNKS_MAX);
}

fn payloads(files: &dyn Segments, name: &SegmentName) -> Result<Vec<(AuditIndex, Vec<u8>)>, StorageError> {
    let (mut reader, mut all) = (PayloadReader::open(files, name)?, Vec::new());
    while let Some((index, bytes)) = reader.next_payload()? {
        all.push((index, bytes.to_vec()));
    }
    Ok(all)
}

#[test]
fn payloads_equal_the_events_however_the_segment_is_stored() {
    let events = calls(40);
    let expected: Vec<_> = events.iter().map(|event| (event.index, event.bytes.clone())).collect();
    with_and_without_keys(|keys| {
        let disk = disk();
        let files = stores::segments(disk.segments(), keys);
        let name = seal(&*files, ChainHead::default(), &events);
        assert_eq!(payloads(&*files, &name).unwrap(), expected);
        let bytes = read_all(&*files, &name.address, Whole).unwrap();
        // A transfer cuts records anywhere, and is resumed under another salt.
        for step in [333, 5_000, bytes.len()] {
            for (number, piece) in bytes.chunks(step).enumerate() {
                compressing(disk.segments(), keys)
                    .append(&name.address, (number * step) as u64, piece)
                    .unwrap();
            }
            files.finish(&name.address).unwrap();
            assert_eq!(payloads(&*files, &name).unwrap(), expected);
            assert_eq!(read_segment(&*files, &name, name.first, 80).unwrap(), events);
        }
        assert!(is_corrupt(&payloads(&*files, &SegmentName { last: AuditIndex(79), ..name })));
        disk.corrupt_segment(&name.address, 3_000);
        assert!(is_corrupt(&payloads(&*files, &name)));
    });
}
