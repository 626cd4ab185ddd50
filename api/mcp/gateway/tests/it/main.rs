//! Tests of the gateway against real MCP servers (rmcp over HTTP and stdio), scripted ones and faulty ones, on
//! loopback.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod abandoned_calls;
mod adoption;
mod aliases;
mod apps;
mod awaited_tasks;
mod bad_input;
mod broken;
mod browsers;
mod caller_headers;
mod calls;
mod capabilities;
mod checkers;
mod client;
mod counts;
mod cursors;
mod deviations;
mod echoed_tokens;
mod endless;
mod eras;
mod fake;
mod fallback;
mod handshake;
mod homes;
mod ids;
mod injection;
mod inspection;
mod installation;
mod invalid_items;
mod kept_connections;
mod lifecycle;
mod long_calls;
mod lost_sessions;
mod mask_wrappers;
mod masks;
mod no_login;
mod notifications;
mod older_clients;
mod outages;
mod programs;
mod real;
mod redirects;
mod replicas;
mod saving;
mod scripted;
mod seal;
mod session_memory;
mod sessioned;
mod sessions;
mod shared_lists;
mod skills;
mod slow;
mod slow_answers;
mod streams;
mod tls;
mod tools;
mod trial;
mod upstream_logins;
mod uris;
mod usage;
mod web_links;
mod world;
