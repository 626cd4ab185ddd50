//! Saved logins.
