//! Tests of credentials from AWS profiles. A process has one environment, so each test runs this binary again in
//! another.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use only1mcp_keys::{AwsAccess, AwsKms, AwsKmsOptions, KeyProvider as _, KmsRegion};
use only1mcp_keys_test_support::moto::{Moto, REGION};

use crate::context;

/// The timeout of a call to KMS, which is shorter than the credential process takes.
const ATTEMPT: Duration = Duration::from_secs(2);
const PORT: &str = "ONLY1MCP_TEST_KMS_PORT";
const KEY: &str = "ONLY1MCP_TEST_KMS_KEY";

/// Runs in the environment that [`again`] sets. Creates a data key, or prints why that failed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "the other tests run it"]
async fn inner_creates_a_data_key_from_the_environment() {
    let key_id = std::env::var(KEY).unwrap();
    let endpoint = std::env::var(PORT).ok().map(|port| format!("http://127.0.0.1:{port}"));
    let place = KmsRegion { region: REGION.into(), key_id, endpoint };
    let options = AwsKmsOptions { attempt: ATTEMPT, ..AwsKmsOptions::default() };
    let kms = AwsKms::new(vec![place], options).await.unwrap();
    let access = AwsAccess::find().await;
    println!("region {:?}, endpoint {:?}", access.region(), access.endpoint("s3"));
    match access.credentials().await {
        Ok(found) => println!(
            "credentials {}, until {:?}",
            found.access_key_id(),
            found.expiry().map(|at| at.duration_since(std::time::UNIX_EPOCH).unwrap().as_millis())
        ),
        Err(error) => println!("no credentials: {error}"),
    }
    match kms.generate(&context()).await {
        Ok(made) => println!("made under {}", made.wrapped.key),
        Err(error) => println!("not made: {error}"),
    }
}

/// Returns what the inner test printed, with the profiles in `config` and the selected `profile`.
fn again(directory: &Path, config: &str, profile: &str, (port, key): (u16, &str)) -> String {
    let port = port.to_string();
    again_in(directory, config, key, &[("AWS_PROFILE", profile), (PORT, port.as_str())])
}

fn again_in(directory: &Path, config: &str, key: &str, environment: &[(&str, &str)]) -> String {
    let file = directory.join("config");
    std::fs::write(&file, config).unwrap();
    let mut inner = Command::new(std::env::current_exe().unwrap());
    inner.args(["--exact", "profile::inner_creates_a_data_key_from_the_environment"]);
    inner.args(["--ignored", "--nocapture"]);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("AWS_")) {
        inner.env_remove(name);
    }
    let output = inner
        .env("AWS_EC2_METADATA_DISABLED", "true")
        .env("AWS_CONFIG_FILE", &file)
        .env("AWS_SHARED_CREDENTIALS_FILE", directory.join("none"))
        .env("HOME", directory)
        .env(KEY, key)
        .envs(environment.iter().copied())
        .output()
        .unwrap();
    let message = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{message}{}", String::from_utf8_lossy(&output.stderr));
    message
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_profile_gets_credentials_from_a_program() {
    let moto = Moto::start().await;
    let arn = moto.key(REGION).await;
    let directory = tempfile::tempdir().unwrap();
    let binary = directory.path().join("give");
    let script = |body: &str| {
        std::fs::write(&binary, format!("#!/bin/sh\n{body}\n")).unwrap();
        std::fs::set_permissions(&binary, std::fs::Permissions::from_mode(0o700)).unwrap();
    };
    let endpoint = "services = own\n[services own]\ns3 =\n  endpoint_url = http://127.0.0.1:9\n";
    let config = format!(
        "[profile work]\nregion = eu-north-1\ncredential_process = {} --role 'a b'\n{endpoint}",
        binary.display()
    );
    script(
        r#"sleep 3; [ "$2" = "a b" ] && echo '{"Version":1,"AccessKeyId":"AKIAGIVEN","SecretAccessKey":"s","SessionToken":"t","Expiration":"2099-01-01T00:00:00Z"}'"#,
    );
    let message = again(directory.path(), &config, "work", (moto.port, &arn));
    assert!(message.contains(&format!("made under {arn}")), "{message}");
    assert!(message.contains("credentials AKIAGIVEN, until Some(4070908800000)"), "{message}");
    assert!(
        message.contains(r#"region Some("eu-north-1"), endpoint Some("http://127.0.0.1:9")"#),
        "{message}"
    );

    script("echo 'the token is too old' >&2; exit 3");
    let message = again(directory.path(), &config, "work", (moto.port, &arn));
    let errors: Vec<&str> = message.lines().filter(|line| line.contains("the token is too old")).collect();
    assert!(errors.len() == 2 && errors.iter().all(|line| line.contains("profile work")), "{message}");
    let message = again(directory.path(), &config, "other", (moto.port, &arn));
    assert!(message.contains("not made") && message.contains("profile other"), "{message}");
}

const SIGN_ON: &str = "[profile staff]\nsso_session = main\nsso_account_id = 111122223333\nsso_role_name = keys\n\
                       [sso-session main]\nsso_region = eu-central-1\nsso_start_url = http://127.0.0.1:9/start\n";
/// The file of a single sign-on, named by the SHA-1 of the session's name.
const SIGNED_ON: &str = ".aws/sso/cache/b28b7af69320201d1cf206ebf28373980add1451.json";

/// Runs a server that returns credentials for every request, like the portal of a single sign-on. Returns its port.
async fn portal() -> u16 {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let read = stream.read(&mut [0; 8_192]).await.unwrap();
            assert!(read > 0);
            let body = r#"{"roleCredentials":{"accessKeyId":"AKIASIGNED","secretAccessKey":"s","sessionToken":"t","expiration":4070908800000}}"#;
            let head =
                format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", body.len());
            stream.write_all(format!("{head}{body}").as_bytes()).await.unwrap();
        }
    });
    port
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_sign_on_gives_credentials_or_advice() {
    let moto = Moto::start().await;
    let arn = moto.key(REGION).await;
    let directory = tempfile::tempdir().unwrap();
    let (port, portal) = (moto.port.to_string(), format!("http://127.0.0.1:{}", portal().await));
    let environment =
        [("AWS_PROFILE", "staff"), (PORT, port.as_str()), ("AWS_ENDPOINT_URL_SSO", portal.as_str())];
    let message = again_in(directory.path(), SIGN_ON, &arn, &environment);
    assert!(message.contains("not made") && message.contains("aws sso login --profile staff"), "{message}");
    let signed_on = directory.path().join(SIGNED_ON);
    std::fs::create_dir_all(signed_on.parent().unwrap()).unwrap();
    let token = r#"{"accessToken":"t","expiresAt":"2099-01-01T00:00:00Z","region":"eu-central-1"}"#;
    std::fs::write(signed_on, token).unwrap();
    let message = again_in(directory.path(), SIGN_ON, &arn, &environment);
    assert!(message.contains("credentials AKIASIGNED") && message.contains("made under"), "{message}");
}

/// An endpoint set for S3 only is not used for KMS, and the other way round.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_service_uses_its_own_endpoint() {
    let moto = Moto::start().await;
    let arn = moto.key(REGION).await;
    let directory = tempfile::tempdir().unwrap();
    let kms = format!("http://127.0.0.1:{}", moto.port);
    let environment = [
        ("AWS_ACCESS_KEY_ID", "AKIATEST"),
        ("AWS_SECRET_ACCESS_KEY", "s"),
        ("AWS_ENDPOINT_URL", "http://127.0.0.1:9"),
        ("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:11"),
        ("AWS_ENDPOINT_URL_KMS", kms.as_str()),
    ];
    let message = again_in(directory.path(), "", &arn, &environment);
    assert!(message.contains(&format!("made under {arn}")), "{message}");
    assert!(message.contains(r#"endpoint Some("http://127.0.0.1:11")"#), "{message}");
}
