//! The roots of the Merkle tree's complete tiles (1,024 events) and blocks (16 tiles), in memory and as rows of this node.
//!
//! A start, a snapshot and the memory need only the blocks and the tiles after them. The rows of earlier tiles make
//! proofs faster; a node that lacks one computes it again.

use only1mcp_domain::audit::merkle::Complete;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::{Engine, Row, Rows, StorageError};

/// The height of a tile: it has 2^10 leaves.
pub(super) const TILE_LEVEL: u32 = 10;
pub(super) const TILE: u64 = 1 << TILE_LEVEL;
/// The height of a block above its tiles.
const BLOCK_LEVEL: u32 = 4;
pub(super) const BLOCK_TILES: u64 = 1 << BLOCK_LEVEL;
/// Roots taken from their rows at a time.
const ROOTS_PER_READ: usize = 4_096;

#[derive(Clone, Copy)]
pub(super) enum Subtree {
    Tile,
    Block,
}

impl Subtree {
    /// Table 0 is this crate's.
    pub(super) fn key(self, number: u64) -> Vec<u8> {
        let prefix = match self {
            Self::Tile => [0, b'm'],
            Self::Block => [0, b'b'],
        };
        [prefix.as_slice(), &number.to_be_bytes()].concat()
    }

    /// Reads some consecutive roots from `first` on, of subtrees that end at or before the event `last`.
    fn read(self, engine: &dyn Engine, first: u64, last: AuditIndex) -> Result<Vec<Digest>, StorageError> {
        let end = match self {
            Self::Tile => last.0 / TILE,
            Self::Block => last.0 / TILE / BLOCK_TILES,
        };
        let rows = engine.scan(&self.key(first), &self.key(first.max(end)), ROOTS_PER_READ)?;
        let root = |(number, (key, value)): (u64, Row)| {
            value.try_into().ok().filter(|_| key == self.key(number)).map(Digest)
        };
        Ok((first..).zip(rows).map_while(root).collect())
    }

    fn rows(self, first: u64, roots: &[Digest]) -> impl Iterator<Item = Row> + '_ {
        (first..).zip(roots).map(move |(number, root)| (self.key(number), root.0.to_vec()))
    }
}

/// Returns the rows of the first blocks, and of the tiles that follow them.
pub fn root_rows<'a>(blocks: &'a [Digest], tiles: &'a [Digest]) -> impl Iterator<Item = Row> + 'a {
    let first_tile = (blocks.len() as u64).saturating_mul(BLOCK_TILES);
    Subtree::Block.rows(0, blocks).chain(Subtree::Tile.rows(first_tile, tiles))
}

/// Reads the fewest stored roots that cover the start of the trail: blocks, and then tiles.
#[derive(Default)]
pub struct RootReader {
    blocks: u64,
    /// Those after the blocks.
    tiles: u64,
}

pub enum StoredRoots {
    Blocks(Vec<Digest>),
    Tiles(Vec<Digest>),
}

impl RootReader {
    /// Returns the next roots that end at or before the event `last`, and `None` at the first gap.
    pub fn next(
        &mut self,
        engine: &dyn Engine,
        last: AuditIndex,
    ) -> Result<Option<StoredRoots>, StorageError> {
        if self.tiles == 0 {
            let roots = Subtree::Block.read(engine, self.blocks, last)?;
            if !roots.is_empty() {
                self.blocks = self.blocks.saturating_add(roots.len() as u64);
                return Ok(Some(StoredRoots::Blocks(roots)));
            }
        }
        let first = self.blocks.saturating_mul(BLOCK_TILES).saturating_add(self.tiles);
        let roots = Subtree::Tile.read(engine, first, last)?;
        self.tiles = self.tiles.saturating_add(roots.len() as u64);
        Ok((!roots.is_empty()).then_some(StoredRoots::Tiles(roots)))
    }
}

#[derive(Default)]
pub(super) struct Roots {
    blocks: Complete,
    /// The tiles after the last block.
    tiles: Complete,
    /// How many blocks are known to have a row.
    stored_blocks: u64,
    /// The last tiles, which have no row yet.
    unstored: Vec<Digest>,
}

impl Roots {
    pub(super) fn tile_count(&self) -> u64 {
        self.blocks.len().saturating_mul(BLOCK_TILES).saturating_add(self.tiles.len())
    }

    fn stored_tiles(&self) -> u64 {
        self.tile_count().saturating_sub(self.unstored.len() as u64)
    }

    pub(super) fn push(&mut self, tile: Digest) {
        self.unstored.push(tile);
        self.append(tile);
    }

    fn append(&mut self, tile: Digest) {
        self.tiles.push(tile);
        if let Some(block) = self.tiles.get(BLOCK_LEVEL, 0) {
            self.blocks.push(block);
            self.tiles = Complete::default();
        }
    }

    /// Takes the following roots from their rows, up to the event `last`. Returns whether there were any.
    pub(super) fn load(&mut self, engine: &dyn Engine, last: AuditIndex) -> Result<bool, StorageError> {
        let before = self.tile_count();
        let mut reader = RootReader { blocks: self.blocks.len(), tiles: 0 };
        // The reader repeats the tiles after the last block.
        let mut known = self.tiles.parts().len();
        while let Some(roots) = reader.next(engine, last)? {
            match roots {
                StoredRoots::Blocks(roots) => {
                    let is_all_stored = self.stored_blocks == self.blocks.len();
                    roots.into_iter().for_each(|root| self.blocks.push(root));
                    (self.tiles, known) = (Complete::default(), 0);
                    if is_all_stored {
                        self.stored_blocks = self.blocks.len();
                    }
                }
                StoredRoots::Tiles(roots) => {
                    roots.into_iter().skip(std::mem::take(&mut known)).for_each(|root| self.append(root));
                }
            }
            if self.tile_count() > before {
                self.unstored.clear();
            }
        }
        Ok(self.tile_count() > before)
    }

    /// Writes the rows that are due, or all that a start needs if a snapshot has replaced the rows. A root waits until
    /// its events are on disk, up to `on_disk`, so that no start finds a tree that is ahead of the trail.
    pub(super) fn store(&mut self, engine: &dyn Engine, on_disk: AuditIndex) -> Result<(), StorageError> {
        let (stored, end) = (self.stored_tiles(), self.tile_count().min(on_disk.0 / TILE));
        let blocks_end = end / BLOCK_TILES;
        if end <= stored && blocks_end <= self.stored_blocks {
            return Ok(());
        }
        let lacks_last = |subtree: Subtree, count: u64| match count.checked_sub(1) {
            Some(last) => engine.get(&subtree.key(last)).map(|row| row.is_none()),
            None => Ok(false),
        };
        let is_lost = lacks_last(Subtree::Tile, stored)? || lacks_last(Subtree::Block, self.stored_blocks)?;
        let (first_block, first_open) =
            (if is_lost { 0 } else { self.stored_blocks }, self.blocks.len().saturating_mul(BLOCK_TILES));
        let count = |from: u64, to: u64| usize::try_from(to.saturating_sub(from)).unwrap_or(usize::MAX);
        let blocks = self.blocks.parts().get(count(0, first_block)..count(0, blocks_end)).unwrap_or_default();
        let lost_tiles = if is_lost { count(first_open, stored) } else { 0 };
        let rows: Rows = Subtree::Block
            .rows(first_block, blocks)
            .chain(Subtree::Tile.rows(first_open, self.tiles.parts()).take(lost_tiles))
            .chain(Subtree::Tile.rows(stored, &self.unstored).take(count(stored, end)))
            .map(|(key, root)| (key, Some(root)))
            .collect();
        engine.write(rows, false)?;
        self.unstored.drain(..count(stored, end));
        self.stored_blocks = blocks_end;
        Ok(())
    }

    /// Returns the root of the tiles `index << level .. (index + 1) << level`, if it is in memory.
    pub(super) fn get(&self, level: u32, index: u64) -> Option<Digest> {
        if let Some(above) = level.checked_sub(BLOCK_LEVEL) {
            return self.blocks.get(above, index);
        }
        let first_open = self.blocks.len().saturating_mul(BLOCK_TILES) >> level;
        if let Some(within) = index.checked_sub(first_open) {
            return self.tiles.get(level, within);
        }
        let position = usize::try_from(index.checked_sub(self.stored_tiles())?).ok()?;
        self.unstored.get(position).copied().filter(|_| level == 0)
    }
}
