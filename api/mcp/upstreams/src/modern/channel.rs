//! What carries the messages of either era.

use crate::http::HttpLink;
use crate::process::StdioLink;

#[derive(Clone)]
pub(crate) enum Channel {
    Http(HttpLink),
    Stdio(StdioLink),
}
