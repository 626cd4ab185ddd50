//! The OpenAPI 3.1 document of the admin API, with the comments of the `.proto` files.

mod comments;
mod paths;
mod schemas;

pub use paths::document;
