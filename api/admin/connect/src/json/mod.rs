//! Messages as JSON. It is ProtoJSON, with the additions in `extensions.rs`. Errors name the path of their field.

mod cleared;
pub(crate) mod extensions;
#[cfg(test)]
mod fuzz_tests;
mod read;
#[cfg(test)]
mod tests;
mod write;

#[cfg(test)]
pub(crate) use read::read;
pub(crate) use read::read_request;
pub use write::to_json;
pub(crate) use write::write;
