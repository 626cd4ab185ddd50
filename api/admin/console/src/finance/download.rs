//! Downloads that are written while their content arrives.

use axum::body::Body;
use futures_util::{Stream, StreamExt as _, stream};
use tonic::Status;

use crate::reply::{Outcome, Reply};

pub(super) const CSV: &str = "text/csv; charset=utf-8";

/// An error in `chunks` aborts the response before its end, so the browser reports a failed download and keeps no file.
pub(super) fn csv(
    file_name: String,
    chunks: impl Stream<Item = Result<Vec<u8>, Status>> + Send + 'static,
) -> Outcome {
    let chunks = stream::iter([Ok(only1mcp_text::csv_for_excel(&[]))]).chain(chunks);
    Ok(Reply::Download { file_name, content_type: CSV, body: Body::from_stream(chunks) })
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn download_that_fails_midway_has_no_end() {
        let chunks = stream::iter([Ok(b"a\n".to_vec()), Err(Status::unavailable("stopped"))]);
        let Ok(Reply::Download { body, .. }) = csv(String::new(), chunks) else { panic!("not a download") };
        assert!(axum::body::to_bytes(body, usize::MAX).now_or_never().unwrap().is_err());
    }
}
