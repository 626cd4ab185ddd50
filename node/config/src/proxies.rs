//! The `trusted_proxies` of a port in `node.yaml`.

use only1mcp_network::{TrustedProxies, parse_network};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProxiesConfig {
    /// Addresses or networks of proxies that start each connection with a PROXY protocol header, version 1 or 2.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub proxy_protocol: Vec<String>,
    /// Addresses or networks of HTTP proxies that append their client's address to `X-Forwarded-For`. Never list a
    /// proxy that only forwards TCP, because its clients write that header themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub x_forwarded_for: Vec<String>,
}

impl ProxiesConfig {
    /// Returns the proxies of a port's section, which may be absent.
    pub fn trusted(config: Option<&Self>) -> TrustedProxies {
        let parse = |list: &[String]| list.iter().filter_map(|text| parse_network(text)).collect();
        config.map_or_else(TrustedProxies::default, |config| TrustedProxies {
            proxy_protocol: parse(&config.proxy_protocol),
            x_forwarded_for: parse(&config.x_forwarded_for),
        })
    }

    pub(super) fn check(&self, field: &'static str, refuse: &mut impl FnMut(bool, &'static str, &str)) {
        for text in self.proxy_protocol.iter().chain(&self.x_forwarded_for) {
            let problem = match parse_network(text) {
                None => "is neither an IP address nor a network such as 10.0.1.0/24",
                Some(network) if network.prefix_len() == 0 => {
                    "would let every client choose its address: list the proxies' own networks"
                }
                Some(_) => continue,
            };
            refuse(true, field, &format!("{text:?} {problem}"));
        }
    }
}
