//! Compressed segments under bit flips, torn writes, crashes and failing disks. INVARIANT: P6

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::SegmentCopy::{Part, Whole};
use only1mcp_storage::{Fault, Key32, MemDisk, Segments, read_segment, segment_exists};

use crate::calls::calls;
use crate::compressed::{ADDRESS, compressing, content, disk, read_all, released, with_and_without_keys};
use crate::segments::{check, seal};
use crate::support::{encryptor, is_corrupt};

fn replace(disk: &MemDisk, address: &Digest, stored: &[u8]) {
    disk.segments().append(address, 0, stored).unwrap();
    disk.segments().finish(address).unwrap();
}

/// The store stays open, so its caches must not hide the damage.
#[test]
fn flipped_bit_or_wrong_length_is_found_anywhere() {
    with_and_without_keys(|keys| {
        let (disk, events) = (disk(), calls(2));
        let files = compressing(disk.segments(), keys);
        let name = seal(&*files, ChainHead::default(), &events);
        let good = disk.segment_bytes(&name.address).unwrap();
        for byte in 0..good.len() {
            replace(&disk, &name.address, &good);
            assert_eq!(read_segment(&*files, &name, AuditIndex(1), 9).unwrap(), events);
            let mut bad = good.clone();
            bad[byte] ^= 1 << (byte % 8);
            replace(&disk, &name.address, &bad);
            assert!(is_corrupt(&check(&*files, name, ChainHead::default())), "byte {byte}");
            assert!(is_corrupt(&read_segment(&*files, &name, AuditIndex(1), 9)), "byte {byte}");
        }
        let longer = [good.as_slice(), b"x"].concat();
        for length in (0..good.len()).chain([longer.len()]) {
            replace(&disk, &name.address, &longer[..length]);
            assert!(!segment_exists(&*files, &name), "length {length}");
            assert!(files.size(&name.address, Whole).unwrap().is_some(), "a writer can replace it");
        }
        assert_eq!(seal(&*files, ChainHead::default(), &events), name);
    });
}

#[test]
fn moved_frames_and_foreign_files_are_refused() {
    with_and_without_keys(|keys| {
        let (disk, other) = (disk(), Digest([8; 32]));
        let files = compressing(disk.segments(), keys);
        files.append(&ADDRESS, 0, b"one").unwrap();
        let frame = disk.segments().size(&ADDRESS, Part).unwrap().unwrap() as usize - 16;
        files.append(&ADDRESS, 3, b"two").unwrap();
        files.finish(&ADDRESS).unwrap();
        let good = disk.segment_bytes(&ADDRESS).unwrap();
        replace(&disk, &other, &good);
        assert!(is_corrupt(&read_all(&*files, &other, Whole)), "under another address");
        assert!(is_corrupt(&read_all(&*compressing(disk.segments(), Some(&encryptor(8))), &ADDRESS, Whole)));
        // The bodies are swapped, and the heads stay valid.
        let mut swapped = good.clone();
        let (first, second) = swapped[16..].split_at_mut(frame);
        first[12..].swap_with_slice(&mut second[12..frame]);
        replace(&disk, &ADDRESS, &swapped);
        assert!(is_corrupt(&read_all(&*files, &ADDRESS, Whole)));
    });
}

#[test]
fn torn_part_is_continued_from_a_whole_frame_or_removed() {
    with_and_without_keys(|keys| {
        let disk = disk();
        let files = compressing(disk.segments(), keys);
        files.append(&ADDRESS, 0, b"one").unwrap();
        files.append(&ADDRESS, 3, b"two").unwrap();
        files.finish(&ADDRESS).unwrap();
        let good = disk.segment_bytes(&ADDRESS).unwrap();
        let mut continued = Vec::new();
        // The last length is a crash between the table and the rename.
        for length in 8..=good.len() {
            disk.segments().append(&ADDRESS, 0, &good[..length]).unwrap();
            let files = compressing(disk.segments(), keys);
            let have = files.size(&ADDRESS, Part).unwrap();
            continued.extend(have);
            let have = have.unwrap_or(0);
            files.append(&ADDRESS, have, &b"onetwo"[have as usize..]).unwrap();
            files.finish(&ADDRESS).unwrap();
            assert_eq!(read_all(&*files, &ADDRESS, Whole).unwrap(), b"onetwo", "length {length}");
        }
        assert_eq!(continued, [0, 3, 6]);
    });
}

/// A crash shortens a part, and may leave one of its sectors unwritten.
#[test]
fn crash_never_changes_what_an_encrypted_part_returns() {
    let (keys, content) = (encryptor(7), content(6_000));
    for seed in 0..200 {
        let disk = disk();
        let files = compressing(disk.segments(), Some(&keys));
        for (number, chunk) in content.chunks(300).enumerate() {
            files.append(&ADDRESS, 300 * number as u64, chunk).unwrap();
        }
        disk.crash(seed);
        if let Ok(read) = read_all(&*compressing(disk.segments(), Some(&keys)), &ADDRESS, Part) {
            assert!(content.starts_with(&read), "seed {seed}");
        }
    }
}

/// A length that takes two compressed frames.
const TWO_FRAMES: usize = (2 << 20) + 40_000;

/// Interrupts `rewrite` at each of its writes in turn, by a failure and then a crash.
fn interrupt_everywhere(prepare: impl Fn(&MemDisk), open: impl Fn(&MemDisk) -> std::sync::Arc<dyn Segments>) {
    let rewrite = |files: &dyn Segments| files.compress(&ADDRESS).and_then(|_| files.reencrypt(&ADDRESS));
    for fault in [Fault::Full, Fault::Io] {
        for writes in 0.. {
            let disk = disk();
            prepare(&disk);
            let before = disk.segment_bytes(&ADDRESS);
            disk.fail_after(writes, fault);
            let finished = rewrite(&*open(&disk)).is_ok();
            disk.heal();
            disk.crash(writes);
            let files = open(&disk);
            assert!(
                read_all(&*files, &ADDRESS, Whole).unwrap() == content(TWO_FRAMES),
                "after {writes} writes"
            );
            rewrite(&*files).unwrap();
            assert!(
                read_all(&*files, &ADDRESS, Whole).unwrap() == content(TWO_FRAMES),
                "after {writes} writes"
            );
            assert!(disk.segment_bytes(&ADDRESS) != before && files.parts().unwrap().is_empty());
            if finished {
                assert!(writes >= 5, "header, two frames, table and rename were each interrupted");
                break;
            }
        }
    }
}

fn write(files: &dyn Segments) {
    files.append(&ADDRESS, 0, &content(TWO_FRAMES)).unwrap();
    files.finish(&ADDRESS).unwrap();
}

#[test]
fn interrupted_compression_loses_nothing_and_is_repeated() {
    with_and_without_keys(|keys| {
        interrupt_everywhere(|disk| write(&*released(disk, keys)), |disk| compressing(disk.segments(), keys));
    });
}

#[test]
fn interrupted_reencryption_loses_nothing_and_is_repeated() {
    let (old, new) = (encryptor(7), encryptor(7));
    new.use_key(9, Key32::take(&mut [9; 32])).unwrap();
    interrupt_everywhere(
        |disk| write(&*compressing(disk.segments(), Some(&old))),
        |disk| compressing(disk.segments(), Some(&new)),
    );
}

#[test]
fn damaged_encrypted_file_is_not_compressed() {
    let (disk, keys) = (disk(), encryptor(7));
    write(&*released(&disk, Some(&keys)));
    disk.corrupt_segment(&ADDRESS, 290_000);
    let (before, files) = (disk.segment_bytes(&ADDRESS), compressing(disk.segments(), Some(&keys)));
    assert!(is_corrupt(&files.compress(&ADDRESS)));
    assert!(disk.segment_bytes(&ADDRESS) == before && files.parts().unwrap().is_empty());
}
