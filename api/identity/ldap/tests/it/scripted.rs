//! Active Directory's ranged attributes and bind errors. OpenLDAP cannot send them, so a scripted server does.

use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::sync::Arc;

use only1mcp_ldap::{Directory, LdapError};
use rustls::pki_types::PrivateKeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};

const RANGE_VALUES: usize = 1500;
const SUCCESS: [u8; 7] = [0x0a, 1, 0, 4, 0, 4, 0];

fn ber(tag: u8, content: &[u8]) -> Vec<u8> {
    [&[tag, 0x84][..], &u32::try_from(content.len()).unwrap().to_be_bytes(), content].concat()
}

fn read_ber(input: &mut impl Read) -> io::Result<(u8, Vec<u8>)> {
    let mut take = |count: usize| {
        let mut bytes = vec![0; count];
        input.read_exact(&mut bytes).map(|()| bytes)
    };
    let head = take(2)?;
    let length = match usize::from(head[1]) {
        short @ ..0x80 => short,
        long => take(long - 0x80)?.into_iter().fold(0, |sum, byte| sum * 256 + usize::from(byte)),
    };
    Ok((head[0], take(length)?))
}

fn entry(start: usize, total: usize) -> Vec<u8> {
    let end = total.min(start + RANGE_VALUES);
    let last = if end == total { "*".to_owned() } else { (end - 1).to_string() };
    let values: Vec<u8> = (start..end).flat_map(|n| ber(4, format!("CN=g{n},DC=other").as_bytes())).collect();
    let attribute =
        [ber(4, format!("memberOf;Range={start}-{last}").as_bytes()), ber(0x31, &values)].concat();
    ber(0x64, &[ber(4, b"CN=bob,DC=acme"), ber(0x30, &ber(0x30, &attribute))].concat())
}

fn rejection(code: &str) -> Vec<u8> {
    let message = format!(
        "80090308: LdapErr: DSID-0C09044E, comment: AcceptSecurityContext error, data {code}, v4563\0"
    );
    ber(0x61, &[&[0x0a, 1, 49, 4, 0][..], &ber(4, message.as_bytes())].concat())
}

/// Rejects a bind whose password is `code=…` with that Windows error code, and refuses the root DSE. Ranges that start
/// at `withheld` or later are not sent.
fn serve(stream: &mut (impl Read + Write), total: usize, withheld: usize) -> io::Result<()> {
    loop {
        let message = read_ber(stream)?.1;
        let mut parts = message.as_slice();
        let (id, (operation, request)) = (read_ber(&mut parts)?.1, read_ber(&mut parts)?);
        let text = String::from_utf8_lossy(&request);
        let start = text
            .split_once(";range=")
            .map_or(0, |(_, rest)| rest.split('-').next().unwrap().parse().unwrap());
        let replies = match operation {
            0x60 => vec![
                text.split_once("code=").map_or_else(|| ber(0x61, &SUCCESS), |(_, code)| rejection(code)),
            ],
            0x63 if request.starts_with(&[4, 0]) => vec![ber(0x65, &[0x0a, 1, 53, 4, 0, 4, 0])],
            0x63 if start < withheld => vec![entry(start, total), ber(0x65, &SUCCESS)],
            0x63 => vec![ber(0x65, &SUCCESS)],
            _ => return Ok(()),
        };
        let framed = replies.into_iter().flat_map(|reply| ber(0x30, &[ber(2, &id), reply].concat()));
        stream.write_all(&framed.collect::<Vec<u8>>())?;
    }
}

/// Returns how many values the account has after a login.
async fn log_in(passwords: [&str; 2], total: usize, withheld: usize) -> Result<usize, LdapError> {
    let [bind_password, password] = passwords;
    let own = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let key = PrivateKeyDer::try_from(own.signing_key.serialize_der()).unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let config = Arc::new(config.with_single_cert(vec![own.cert.der().clone()], key).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let server = format!("ldaps://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let mut stream = StreamOwned::new(ServerConnection::new(config).unwrap(), listener.accept()?.0);
        serve(&mut stream, total, withheld)
    });
    let directory = Directory {
        tenant: "acme",
        server: &server,
        authority: &own.cert.pem(),
        bind_dn: "CN=gateway,DC=acme",
        bind_password,
        search_base: "DC=acme",
        search_filter: "(cn={username})",
        group_search_base: "DC=acme",
        group_search_filter: "",
        attributes: vec!["memberOf"],
    };
    directory.log_in("bob", password).await.map(|bob| bob.attributes["memberOf"].len())
}

#[tokio::test]
async fn ranges_are_fetched_to_the_end_up_to_a_bound() {
    assert_eq!(log_in(["right"; 2], 10_000, usize::MAX).await, Ok(10_000));
    for (total, withheld, words) in
        [(10_001, usize::MAX, "10000 values"), (4000, 3000, "than the directory sends")]
    {
        let outcome = log_in(["right"; 2], total, withheld).await;
        assert!(matches!(&outcome, Err(LdapError::Refused(why)) if why.contains(words)), "{outcome:?}");
    }
}

#[tokio::test]
async fn bind_errors_are_explained_only_if_the_password_was_right() {
    for (code, words) in [("532", "password has expired"), ("773", "must be changed"), ("533", "disabled")] {
        let password = format!("code={code}");
        let outcome = log_in(["right", &password], 1, 1).await;
        assert!(matches!(&outcome, Err(LdapError::Refused(why)) if why.contains(words)), "{outcome:?}");
        let outcome = log_in([&password, "right"], 1, 1).await;
        assert!(matches!(&outcome, Err(LdapError::Unusable(why)) if why.contains(words)), "{outcome:?}");
    }
    assert_eq!(log_in(["right", "code=52e"], 1, 1).await, Err(LdapError::Unknown));
    assert_eq!(log_in(["right", "code=775"], 1, 1).await, Err(LdapError::Locked));
    assert_eq!(LdapError::Locked.to_string(), LdapError::Unknown.to_string());
}
