//! The requests that a store receives, and responses that the S3 servers among the test peers never give.

use std::time::Duration;

use object_store::aws::AmazonS3Builder;
use object_store::{ObjectStoreExt as _, RetryConfig};
use only1mcp_domain::ids::Digest;
use only1mcp_storage::archive::{Archive as _, ArchiveError};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

use crate::{BucketUrl, S3Archive, Timeouts, open_bucket};

const ADDRESS: Digest = Digest([7; 32]);
const OK: &str = "HTTP/1.1 200 OK\r\netag: \"1\"\r\ncontent-length: 0\r\n\r\n";

/// Answers one request. The task returns the head of that request, and keeps the connection open.
async fn store(response: &'static str) -> (AmazonS3Builder, JoinHandle<(String, TcpStream)>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let access = AmazonS3Builder::new()
        .with_access_key_id("AKIATEST")
        .with_secret_access_key("sample-secret")
        .with_endpoint(format!("http://{}", listener.local_addr().unwrap()))
        .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
        .with_allow_http(true);
    let serve = async move {
        let (mut stream, mut head) = (listener.accept().await.unwrap().0, String::new());
        while !head.ends_with("\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap().into());
        }
        stream.write_all(response.as_bytes()).await.unwrap();
        (head, stream)
    };
    (access, tokio::spawn(serve))
}

fn archive(access: AmazonS3Builder) -> S3Archive {
    S3Archive::open(access, BucketUrl::parse("s3://history/prod").unwrap()).unwrap()
}

#[tokio::test]
async fn uploads_have_a_checksum_and_deletions_name_one_object() {
    let (access, served) = store(OK).await;
    archive(access).put(ADDRESS, "abc".into()).await.unwrap();
    let head = served.await.unwrap().0;
    assert!(head.contains("x-amz-checksum-sha256: ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0="), "{head}");
    let (access, served) = store(OK).await;
    archive(access).delete(ADDRESS).await.unwrap();
    assert!(served.await.unwrap().0.starts_with(&format!("DELETE /history/prod/{ADDRESS} ")));
}

#[tokio::test]
async fn an_object_in_cold_storage_is_told_from_an_outage() {
    let cold =
        "HTTP/1.1 403 Forbidden\r\ncontent-length: 46\r\n\r\n<Error><Code>InvalidObjectState</Code></Error>";
    let (access, _served) = store(cold).await;
    assert!(matches!(archive(access).get(ADDRESS).await, Err(ArchiveError::ColdStorage)));
    let (access, _served) = store("HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n").await;
    assert!(matches!(archive(access).get(ADDRESS).await, Err(ArchiveError::Failed(_))));
}

#[tokio::test]
async fn an_endpoint_without_tls_must_be_allowed() {
    let (access, served) = store(OK).await;
    let error = archive(access.with_allow_http(false)).delete(ADDRESS).await.unwrap_err().to_string();
    assert!(error.contains("AWS_ALLOW_HTTP") && !served.is_finished(), "{error}");
}

#[tokio::test]
async fn silence_before_or_within_a_response_ends_the_request() {
    let hour = Duration::from_secs(3_600);
    let timeouts = Timeouts { connect: hour, silence: Duration::from_millis(100), request: hour };
    for response in ["", "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\npart"] {
        let (access, _served) = store(response).await;
        let bucket = open_bucket(access, "history", timeouts).unwrap();
        let error = async { bucket.get(&"name".into()).await?.bytes().await }.await.unwrap_err();
        assert!(error.to_string().contains("does not answer in time"), "{error}");
    }
}
