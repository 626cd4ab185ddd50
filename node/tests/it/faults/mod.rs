//! Fault tests: three nodes in network namespaces of their own, with lost packets, paused processes, killed leaders,
//! and disks that are full, broken, or lose unsynced data. They need root: `cargo xtask test --faults`. Tests named
//! `faults_soak_` take longer and run with `cargo xtask soak --faults`.
//!
//! `net.rs` builds the network, `proxy.rs` the proxy between the nodes, `disks.rs` their disks, and `world.rs` the
//! cluster.
//! `load.rs` has the callers and `writer.rs` the operator. `oracle.rs` compares their answers with every node's chain,
//! state and ledger. Every other file is one kind of fault.

mod bit_flips;
mod budgets;
mod disk_errors;
mod disk_full;
mod disks;
mod election_timeouts;
mod failover;
mod leader_partition;
mod leader_pause;
mod leader_transfers;
mod links;
mod load;
mod models;
mod net;
mod oracle;
mod packet_loss;
mod partial_partitions;
mod pauses;
mod power_loss;
mod proxy;
mod world;
mod writer;
