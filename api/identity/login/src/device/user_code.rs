//! The code that a person confirms. It contains the device's request, so every node can describe the request without
//! storing it. That makes it longer than the RFC's example: 20 characters for IPv4, and 26 for IPv6.
//!
//! Shape: address (32 bits, or the first 64 of IPv6), time (15), administration (1), nonce (32), MAC (16). The first three
//! are masked with a MAC of the nonce. Two requests share a code only if all of these are equal.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::limits::LOGIN_STEPS_MS;
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;

use crate::auth_request::random;
use crate::complete_login::login_id;
use crate::site::Site;

/// Crockford's base 32, which has no two characters that look alike.
const ALPHABET: &str = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const IPV4_CHARS: usize = 20;
const IPV6_CHARS: usize = 26;
/// A code has its time in ticks, modulo `TICKS`. That cycle of 17 minutes outlasts the code.
const TICK_MS: u64 = 32;
const TICKS: u64 = 1 << 15;
/// How far the node that issued a code may be ahead of this one.
const SKEW_MS: u64 = 60_000;

#[derive(Debug)]
pub(crate) struct UserCode {
    address: u64,
    is_ipv6: bool,
    tick: u64,
    pub(super) administers: bool,
    nonce: u32,
}

fn mac(site: &Site, text: &str) -> u128 {
    let digest = secret::mac(&site.secret, &format!("user code\n{} {text}", site.tenant.id));
    u128::from_be_bytes(digest.0.first_chunk().copied().unwrap_or_default())
}

fn mask(site: &Site, nonce: u32, is_ipv6: bool) -> u128 {
    let unused_bits = if is_ipv6 { 0 } else { 128 - 5 * IPV4_CHARS };
    mac(site, &nonce.to_string()) >> unused_bits >> 48 << 48
}

impl UserCode {
    pub(super) fn new(site: &Site, source: Option<IpAddr>, administers: bool) -> Option<Self> {
        let (address, is_ipv6) = match source.unwrap_or(Ipv4Addr::UNSPECIFIED.into()) {
            IpAddr::V4(ip) => (ip.to_bits().into(), false),
            IpAddr::V6(ip) => (u64::try_from(ip.to_bits() >> 64).ok()?, true),
        };
        Some(Self {
            address,
            is_ipv6,
            tick: site.now.0 / TICK_MS,
            administers,
            nonce: u32::from_be_bytes(random()?),
        })
    }

    /// Returns `None` if the code is wrong or has expired. Case, spaces and punctuation do not matter.
    pub(crate) fn parse(site: &Site, typed: &str) -> Option<Self> {
        let typed = typed.to_ascii_uppercase().replace('O', "0").replace(['I', 'L'], "1");
        let typed = typed.replace(|c: char| !c.is_ascii_alphanumeric(), "");
        let add = |bits: u128, c: char| Some(bits << 5 | u128::try_from(ALPHABET.find(c)?).ok()?);
        let (bits, is_ipv6) = (typed.chars().try_fold(0, add)?, typed.len() == IPV6_CHARS);
        let nonce = u32::try_from(bits >> 16 & u128::from(u32::MAX)).ok()?;
        let bits = bits ^ mask(site, nonce, is_ipv6);
        let latest = (site.now.0 + SKEW_MS) / TICK_MS;
        let age = latest.wrapping_sub(u64::try_from(bits >> 49 & u128::from(TICKS - 1)).ok()?) % TICKS;
        let (address, administers) = (u64::try_from(bits >> 64).ok()?, bits >> 48 & 1 == 1);
        let code = Self { address, is_ipv6, tick: latest.checked_sub(age)?, administers, nonce };
        (code.text(site).replace('-', "") == typed && site.now < code.asked_at().plus_ms(LOGIN_STEPS_MS))
            .then_some(code)
    }

    pub(super) fn text(&self, site: &Site) -> String {
        let bits = u128::from(self.address) << 64
            | u128::from(self.tick % TICKS) << 49
            | u128::from(self.administers) << 48
            | u128::from(self.nonce) << 16
            | mac(site, &self.identity()) >> 112;
        let bits = bits ^ mask(site, self.nonce, self.is_ipv6);
        let positions = (0..if self.is_ipv6 { IPV6_CHARS } else { IPV4_CHARS }).rev();
        let chars: Vec<char> =
            positions.filter_map(|at| ALPHABET.chars().nth((bits >> (5 * at) & 31) as usize)).collect();
        chars.chunks(4).map(String::from_iter).collect::<Vec<_>>().join("-")
    }

    fn identity(&self) -> String {
        format!("{} {} {} {}", self.source(), self.tick, self.administers, self.nonce)
    }

    /// An id is given once, so only one person can log in with a code.
    pub(crate) fn login_id(&self, site: &Site) -> ApiKeyId {
        login_id(&site.state, &format!("device\n{} {}", site.tenant.id, self.identity()))
    }

    pub(super) fn asked_at(&self) -> TimestampMs {
        TimestampMs(self.tick * TICK_MS)
    }

    /// Where the device's request came from.
    pub(crate) fn source(&self) -> String {
        match u32::try_from(self.address) {
            Ok(0) if !self.is_ipv6 => "an unknown address".to_owned(),
            Ok(bits) if !self.is_ipv6 => Ipv4Addr::from_bits(bits).to_string(),
            _ => format!("{}/64", Ipv6Addr::from_bits(u128::from(self.address) << 64)),
        }
    }
}
