//! The OpenAPI 3.1 document of the admin API, with the comments of the `.proto` files.

mod comments;
mod descriptions;
mod paths;
mod schemas;
#[cfg(test)]
mod tests;

pub use paths::document;
