//! Random `X-Forwarded-For` and PROXY headers: nothing that a client sends changes the address that its proxy reports.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use axum::http::{HeaderMap, HeaderValue};
use only1mcp_test_support::fuzz::{Rng, fuzz};
use ppp::v2;

use crate::proxies::{TrustedProxies, parse_network};
use crate::proxy_header::{Start, classify, parse};

const WORDS: &[&str] =
    &[",", " ", "\t", "[", "]", ":", "::", ".", "%1", "\"", "0", "10.0.0.2,", "unknown", "é"];

fn check_forwarded_for(rng: &mut Rng, client: SocketAddr) {
    let proxies = TrustedProxies {
        x_forwarded_for: vec![parse_network("10.0.0.0/8").unwrap()],
        ..TrustedProxies::default()
    };
    let (proxy, mut headers) = (IpAddr::from([10, 0, 0, 1]), HeaderMap::new());
    let claim = rng.varied("198.51.100.1, [2001:db8::1]:80, ::ffff:10.0.0.3", WORDS);
    headers.append("x-forwarded-for", HeaderValue::from_bytes(claim.as_bytes()).unwrap());
    assert_eq!(proxies.client(client.ip(), &headers), Ok(client.ip()), "{claim}");
    if let Ok(claimed) = proxies.client(proxy, &headers) {
        assert_eq!(claimed, claimed.to_canonical(), "{claim}");
    }
    let entry = rng.pick(&[client.to_string(), client.ip().to_string()]);
    let hops = rng.some(&[", 10.0.0.2", ",[::ffff:10.0.0.3]", ",\t10.0.0.4:80", ",", "\n"], 4).concat();
    for line in [claim.as_str(), rng.pick(&[",", ", ", "\n"]), &entry, &hops].concat().lines() {
        headers.append("x-forwarded-for", HeaderValue::from_bytes(line.as_bytes()).unwrap());
    }
    assert_eq!(proxies.client(proxy, &headers), Ok(client.ip()), "{headers:?}");
}

fn check_proxy_header(rng: &mut Rng, client: SocketAddr) {
    let header = if rng.percent(50) {
        let (family, ip) = (if client.is_ipv4() { 4 } else { 6 }, client.ip());
        format!("PROXY TCP{family} {ip} {ip} {} 443\r\n", client.port()).into_bytes()
    } else {
        let command = v2::Version::Two | v2::Command::Proxy;
        v2::Builder::with_addresses(command, v2::Protocol::Stream, (client, client)).build().unwrap()
    };
    let stream = [header.as_slice(), rng.varied("PROXY UNKNOWN\r\n", WORDS).as_bytes()].concat();
    assert_eq!(classify(&stream), Start::Header(header.len()));
    assert_eq!(parse(&header).unwrap(), Some(client));

    let stream = match str::from_utf8(&stream) {
        Ok(text) if rng.percent(50) => rng.mutated(text, &[WORDS, &["\r", "\n"]].concat()).into_bytes(),
        _ => rng.corrupted(&stream),
    };
    let peeked = &stream[..stream.len().min(107)];
    let (early, start) = (classify(&peeked[..rng.below(peeked.len() + 1)]), classify(peeked));
    assert!(early == Start::Incomplete || early == start, "{peeked:?}");
    if let Start::Header(length) = start
        && let Some(Err(error)) = stream.get(..length).map(parse)
    {
        assert_eq!(error.kind(), std::io::ErrorKind::InvalidData);
    }
}

#[test]
fn fuzz_parser_forwarded_addresses_name_the_true_client() {
    fuzz(2_000, |rng| {
        let [host, high, low, ..] = rng.next().to_be_bytes();
        let v6 = Ipv6Addr::from((0x2001_0db8_u128 << 96) | u128::from(rng.next()));
        let ip = rng.pick(&[IpAddr::from([192, 0, 2, host]), v6.into()]);
        let client = SocketAddr::new(ip, u16::from_be_bytes([high, low]));
        check_forwarded_for(rng, client);
        check_proxy_header(rng, client);
    });
}
