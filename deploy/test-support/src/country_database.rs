//! Writes a tiny database in MaxMind's format.
//!
//! Source: "MaxMind DB File Format Specification", version 2.0.

#![allow(clippy::cast_possible_truncation, reason = "the database is tiny")]

use std::net::IpAddr;

#[derive(Clone, Copy)]
enum Branch {
    Empty,
    Node(usize),
    /// An offset in the data section.
    Data(usize),
}

fn text(value: &str) -> Vec<u8> {
    assert!(value.len() < 29, "longer texts have a second length byte");
    [&[0x40 | value.len() as u8][..], value.as_bytes()].concat()
}

fn map(entries: &[(&str, Vec<u8>)]) -> Vec<u8> {
    let pairs = entries.iter().flat_map(|(key, value)| [text(key), value.clone()].concat());
    std::iter::once(0xe0 | entries.len() as u8).chain(pairs).collect()
}

fn metadata(nodes: usize) -> Vec<u8> {
    let uint16 = |value: u8| vec![0xa1, value];
    map(&[
        ("binary_format_major_version", uint16(2)),
        ("binary_format_minor_version", uint16(0)),
        // A 64-bit number of one byte, and an empty array. Both are extended types.
        ("build_epoch", vec![1, 2, 1]),
        ("languages", vec![0, 4]),
        ("database_type", text("Test")),
        ("description", map(&[])),
        ("ip_version", uint16(6)),
        ("node_count", [&[0xc4][..], &(nodes as u32).to_be_bytes()[..]].concat()),
        ("record_size", uint16(32)),
    ])
}

/// Each entry is a network, the record's field (such as `country`), and its ISO code. Networks must not overlap.
pub fn bytes(entries: &[(&str, &str, &str)]) -> Vec<u8> {
    let (mut nodes, mut data) = (vec![[Branch::Empty; 2]], Vec::new());
    for &(network, field, code) in entries {
        let (address, prefix) = network.split_once('/').unwrap();
        let prefix: usize = prefix.parse().unwrap();
        // IPv4 lies in ::/96.
        let (bits, depth) = match address.parse::<IpAddr>().unwrap() {
            IpAddr::V4(ip) => (u128::from(ip.to_bits()), 96 + prefix),
            IpAddr::V6(ip) => (ip.to_bits(), prefix),
        };
        let side = |level: usize| usize::from((bits >> (127 - level)) & 1 == 1);
        let mut node = 0;
        for level in 0..depth - 1 {
            node = match nodes[node][side(level)] {
                Branch::Node(next) => next,
                Branch::Empty | Branch::Data(_) => {
                    let next = nodes.len();
                    nodes[node][side(level)] = Branch::Node(next);
                    nodes.push([Branch::Empty; 2]);
                    next
                }
            };
        }
        nodes[node][side(depth - 1)] = Branch::Data(data.len());
        data.extend(map(&[(field, map(&[("iso_code", text(code))]))]));
    }
    let record = |branch: &Branch| match *branch {
        Branch::Empty => nodes.len(),
        Branch::Node(next) => next,
        Branch::Data(offset) => nodes.len() + 16 + offset,
    };
    let tree: Vec<u8> =
        nodes.iter().flatten().flat_map(|branch| (record(branch) as u32).to_be_bytes()).collect();
    [tree, vec![0; 16], data, b"\xab\xcd\xefMaxMind.com".to_vec(), metadata(nodes.len())].concat()
}
