//! Tests of the Merkle tree over the audit trail.

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::audit::merkle::{is_consistent, leaf, root_by_inclusion};
use only1mcp_domain::row::{RowKey, RowValue};
use only1mcp_proto::codec;
use only1mcp_storage::{Engine as _, LogPosition, MemDisk, MemOptions, Rows};

use super::*;
use crate::trail::Produced;
use crate::trail::tree_roots::{BLOCK_TILES, RootReader, StoredRoots, root_rows};
use crate::types::SnapshotMeta;

fn key(tile: u64) -> Vec<u8> {
    Subtree::Tile.key(tile)
}

#[test]
fn snapshot_needs_one_root_per_block_and_proofs_compute_the_rest() {
    let size = (2 * BLOCK_TILES + 3) * TILE + 5;
    let (mut head, mut events, mut plain) = (ChainHead::default(), Rows::new(), Frontier::default());
    let (mut roots, mut leaves) = (Vec::new(), Vec::new());
    for number in 0..size {
        let event = head.append(number.to_be_bytes().to_vec());
        leaves.push(leaf(event.index, event.digest));
        plain.append(leaf(event.index, event.digest));
        roots.push((number % 5_000 == 0).then(|| plain.root()));
        events.push((RowKey::audit(event.index).0, Some(codec::encode_row(&RowValue::Audit(event)))));
    }
    let start = |rows: Vec<(Vec<u8>, Vec<u8>)>| {
        let disk = MemDisk::new(MemOptions::default());
        let engine = Arc::new(disk.engine());
        let rows = rows.into_iter().map(|(key, value)| (key, Some(value)));
        engine.write(rows.chain(events.clone()).collect(), true).unwrap();
        let trail = Arc::new(Trail::new(engine, Arc::new(disk.segments()), 100_000, Vec::new()));
        trail.begin_at(&Default::default(), head.index);
        let tree = Tree::load(trail).unwrap();
        let loaded = *tree.size().borrow();
        while tree.add_events().unwrap() {}
        (tree, loaded)
    };
    let stored = |tree: &Tree| {
        let (mut reader, mut blocks, mut tiles) = (RootReader::default(), Vec::new(), Vec::new());
        while let Some(roots) = reader.next(tree.trail.engine(), head.index).unwrap() {
            match roots {
                StoredRoots::Blocks(roots) => blocks.extend(roots),
                StoredRoots::Tiles(roots) => tiles.extend(roots),
            }
        }
        (blocks, tiles)
    };
    let (first, _) = start(Vec::new());
    let (blocks, tiles) = stored(&first);
    assert_eq!((blocks.len(), tiles.len()), (2, 3));

    let (joined, loaded) = start(root_rows(&blocks, &tiles).collect());
    assert_eq!(loaded, size - 5);
    // Earlier versions stored only tiles.
    let (upgraded, loaded) = start(first.trail.engine().scan(&key(0), &key(u64::MAX), 100).unwrap());
    assert_eq!((loaded, stored(&upgraded)), (size - 5, (blocks, tiles)));
    for tree in [&first, &joined, &upgraded] {
        let (new, _) = tree.at(size).unwrap();
        assert_eq!(new.root, plain.root());
        for ((at, own), root) in (1..).zip(&leaves).zip(&roots).filter(|(_, root)| root.is_some()) {
            let (old, _) = tree.at(at).unwrap();
            assert_eq!(Some(old.root), *root);
            assert!(is_consistent(old, new, &tree.consistency(at, size).unwrap()));
            let path = tree.inclusion(AuditIndex(at), size).unwrap();
            assert_eq!(root_by_inclusion(at - 1, size, *own, &path), Some(new.root));
        }
    }
}

#[test]
fn proofs_use_stored_tiles_and_events() {
    let disk = MemDisk::new(MemOptions::default());
    let engine = Arc::new(disk.engine());
    let (mut head, mut rows, mut plain) = (ChainHead::default(), Rows::new(), Frontier::default());
    let mut roots = vec![plain.root()];
    let mut digests = Vec::new();
    for number in 0..2 * TILE + 77 {
        let event = head.append(number.to_be_bytes().to_vec());
        plain.append(leaf(event.index, event.digest));
        roots.push(plain.root());
        digests.push(event.digest);
        rows.push((RowKey::audit(event.index).0, Some(codec::encode_row(&RowValue::Audit(event)))));
    }
    engine.write(rows, true).unwrap();
    let trail = Arc::new(Trail::new(engine.clone(), Arc::new(disk.segments()), 100_000, Vec::new()));
    let tree = Tree::load(Arc::clone(&trail)).unwrap();
    assert_eq!(*tree.size().borrow(), 0);
    while tree.add_events().unwrap() {}
    assert_eq!(*Tree::load(Arc::clone(&trail)).unwrap().size().borrow(), 0, "the stored head is behind");
    trail.begin_at(&Default::default(), head.index);
    assert!(!tree.add_events().unwrap());
    let again = Tree::load(Arc::clone(&trail)).unwrap();
    assert_eq!(*again.size().borrow(), 2 * TILE, "complete tiles come from rows");
    while again.add_events().unwrap() {}
    for tree in [&tree, &again] {
        let size = *tree.size().borrow();
        assert_eq!(size, plain.size());
        assert!(matches!(tree.at(size + 1), Err(TreeError::Behind { .. })));
        let (new, hash) = tree.at(size).unwrap();
        assert_eq!((new.root, hash), (plain.root(), head.hash));
        assert_eq!(tree.frontier(size).unwrap(), plain);
        for at in [1, 2, TILE - 1, TILE, TILE + 1, 2 * TILE, 2 * TILE + 1, size] {
            let (old, _) = tree.at(at).unwrap();
            assert_eq!(old.root, roots[usize::try_from(at).unwrap()]);
            assert!(is_consistent(old, new, &tree.consistency(at, size).unwrap()));
            let own = leaf(AuditIndex(at), digests[usize::try_from(at - 1).unwrap()]);
            let path = tree.inclusion(AuditIndex(at), size).unwrap();
            assert_eq!(root_by_inclusion(at - 1, size, own, &path), Some(new.root));
        }
    }
    // A snapshot deleted the rows. The next complete tile writes all of them again.
    engine.write(vec![(key(0), None), (key(1), None)], true).unwrap();
    assert_eq!(*Tree::load(Arc::clone(&trail)).unwrap().size().borrow(), 0);
    let mut more = Rows::new();
    for number in 0..TILE {
        let event = head.append(number.to_be_bytes().to_vec());
        more.push((RowKey::audit(event.index).0, Some(codec::encode_row(&RowValue::Audit(event)))));
    }
    engine.write(more, true).unwrap();
    trail.begin_at(&Default::default(), head.index);
    while tree.add_events().unwrap() {}
    assert_eq!(*Tree::load(trail).unwrap().size().borrow(), 3 * TILE);
}

#[test]
fn previous_checkpoint_is_read_from_disk_only_after_a_snapshot() {
    let disk = MemDisk::new(MemOptions::default());
    let engine = Arc::new(disk.engine());
    let trail = Arc::new(Trail::new(engine.clone(), Arc::new(disk.segments()), 100_000, Vec::new()));
    let last_log_id = Some(crate::convert::log_id(LogPosition { term: 1, node: 1, index: 1 }));
    let (meta, mut head) = (SnapshotMeta { last_log_id, ..Default::default() }, ChainHead::default());
    trail.begin_at(&meta, head.index);
    let tree = Tree::load(Arc::clone(&trail)).unwrap();
    let mut append = |count: u64| {
        let events = (0..count).map(|_| head.append(vec![1])).collect();
        trail.push(Produced { events, ..Default::default() }, meta.clone(), head.index).unwrap();
        while tree.add_events().unwrap() {}
    };
    append(1);
    let previous = tree.at(1).unwrap();
    append((RECENT_TILES as u64 + 1) * TILE);
    trail.store().unwrap();

    let forked = ChainHead::default().append(vec![2]);
    let row = codec::encode_row(&RowValue::Audit(forked.clone()));
    engine.write(vec![(RowKey::audit(forked.index).0, Some(row))], true).unwrap();
    assert_eq!(tree.at(1).unwrap(), previous);
    // Installing a snapshot ends with this call.
    trail.begin_at(&meta, head.index);
    assert_eq!(tree.at(1).unwrap().1, forked.hash);
}

#[test]
fn only_recent_heads_are_cached_and_older_ones_are_computed_again() {
    let disk = MemDisk::new(MemOptions::default());
    let trail = Arc::new(Trail::new(Arc::new(disk.engine()), Arc::new(disk.segments()), 100_000, Vec::new()));
    let (meta, mut head, count) = (SnapshotMeta::default(), ChainHead::default(), RECENT_HEADS as u64);
    trail.begin_at(&meta, head.index);
    let events = (0..=count).map(|_| head.append(vec![1])).collect();
    trail.push(Produced { events, ..Default::default() }, meta, head.index).unwrap();
    let tree = Tree::load(trail).unwrap();
    while tree.add_events().unwrap() {}

    let heads: Vec<TreeHead> = (1..=count).map(|size| tree.at(size).unwrap().0).collect();
    assert!(heads.iter().all(|head| tree.kept.lock().heads.contains(head)));
    tree.at(count + 1).unwrap();
    assert!(!tree.kept.lock().heads.contains(&heads[0]));
    assert_eq!(tree.at(1).unwrap().0, heads[0]);
    assert_eq!(tree.kept.lock().heads.len(), RECENT_HEADS);
}
