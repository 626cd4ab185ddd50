//! Background tasks: singleton jobs, and monitoring of the host.

pub mod capacity;
pub mod clock_watch;
pub mod disk_reserve;
pub mod disk_watch;
pub mod follow_directory;
pub mod quorum_watch;
pub mod sandbox_homes;
pub mod singleton_jobs;
