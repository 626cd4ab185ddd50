//! Messages as JSON. It is ProtoJSON, with the additions in `extensions.rs`. Errors name the path of their field.

pub(crate) mod extensions;
#[cfg(test)]
mod fuzz_tests;
mod read;
#[cfg(test)]
mod tests;
mod write;

pub(crate) use read::read;
pub(crate) use write::write;
