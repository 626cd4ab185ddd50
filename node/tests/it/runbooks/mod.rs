//! The manual's recovery procedures on an encrypted cluster, with the commands read from its pages.

mod disasters;
mod manual;
mod operator;

pub use manual::documented;
