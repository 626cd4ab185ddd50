//! Offline commands for a stopped node: restore from a backup, and recovery without a quorum.
//!
//! Both turn the node into a single-node cluster, start consensus without peers, and propose the entry that begins a
//! new epoch. The node then starts normally. `stores.rs` opens the data directory, and `single_node.rs` runs
//! consensus. `choose.rs` selects a backup, `install.rs` restores it, and `drill.rs` rehearses that. `import.rs` takes
//! single files from a backup.

mod archive;
mod choose;
mod drill;
mod import;
mod install;
pub(crate) mod output;
mod recover;
mod restore;
mod revived;
mod single_node;
mod source;
pub(crate) mod stores;
mod tenant_keys;

pub use import::{ImportArgs, import_segments};
pub use recover::{RecoverArgs, recover};
pub use restore::{RestoreArgs, restore};
pub use stores::refuse_unfinished;
