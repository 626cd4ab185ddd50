//! Chooses the proxy for a destination, from the standard variables or from `node.yaml`.
//!
//! hyper-util's matcher connects directly if a variable is invalid, and its exceptions have no ports or wildcards.

use std::sync::Arc;

use super::Proxy;
use crate::destination::Destination;
use crate::pattern::Pattern;
use crate::{Cause, ProxyConfig, SettingsError};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protocol {
    Http,
    Https,
    Other,
}

/// An unusable variable is kept as an error, so that its connections fail instead of going direct.
type Choice = Option<Result<Arc<Proxy>, SettingsError>>;

#[derive(Default)]
pub(crate) struct Routes {
    pub(crate) http: Choice,
    pub(crate) https: Choice,
    /// Each exception as it was written, and its pattern if it is valid.
    pub(crate) exceptions: Vec<(String, Option<Pattern>)>,
    pub(crate) all_protocols: bool,
    pub(crate) includes_localhost: bool,
}

impl Routes {
    pub(crate) fn through(proxy: Proxy) -> Self {
        let choice = Some(Ok(Arc::new(proxy)));
        Self { http: choice.clone(), https: choice, ..Self::default() }
    }

    pub(crate) fn from_variables(get: &dyn Fn(&str) -> Option<String>) -> Self {
        let variable = |name: &str| {
            let mut names = [name.to_ascii_lowercase(), name.to_owned()].into_iter();
            names.find_map(|name| Some((get(&name).filter(|value| !value.trim().is_empty())?, name)))
        };
        let choice = |name| {
            let (url, name) = variable(name).or_else(|| variable("ALL_PROXY"))?;
            Some(Proxy::parse(&url).map(Arc::new).map_err(|error| error.at(name)))
        };
        let (list, _) = variable("NO_PROXY").unwrap_or_default();
        let exceptions = exceptions(&list);
        Self { http: choice("HTTP_PROXY"), https: choice("HTTPS_PROXY"), exceptions, ..Self::default() }
    }

    pub(crate) fn from_config(config: &ProxyConfig) -> Result<Self, SettingsError> {
        if config.url == "none" {
            return Ok(Self::default());
        }
        let (exceptions, all_protocols) = (exceptions(&config.no_proxy.join(",")), config.all_protocols);
        let routes = Self { exceptions, all_protocols, ..Self::through(Proxy::from_config(config)?) };
        routes.problems().into_iter().next().map_or(Ok(routes), Err)
    }

    pub(crate) fn problems(&self) -> Vec<SettingsError> {
        let unusable = self.http.iter().chain(&self.https).filter_map(|choice| choice.clone().err());
        let invalid = self.exceptions.iter().filter(|(_, pattern)| pattern.is_none());
        let invalid =
            invalid.map(|(text, _)| format!("no_proxy: {text:?} is not a host, a domain or a CIDR range"));
        let mut all: Vec<_> = unusable.chain(invalid.map(SettingsError)).collect();
        all.dedup();
        all
    }

    pub(crate) fn proxies(&self) -> impl Iterator<Item = &Arc<Proxy>> {
        self.http.iter().chain(&self.https).flatten()
    }

    /// Returns `None` for a direct connection.
    pub(crate) fn choose(&self, protocol: Protocol, to: &Destination) -> Result<Option<Arc<Proxy>>, Cause> {
        if self.proxies().any(|proxy| proxy.address == *to) {
            return Err(Cause::IsProxy);
        }
        let mut exceptions = self.exceptions.iter().flat_map(|(_, pattern)| pattern);
        if (to.host.is_localhost() && !self.includes_localhost)
            || exceptions.any(|pattern| pattern.matches(to))
        {
            return Ok(None);
        }
        let choice = match protocol {
            Protocol::Http => &self.http,
            Protocol::Other if !self.all_protocols => &None,
            Protocol::Https | Protocol::Other => &self.https,
        };
        choice.clone().transpose().map_err(Cause::Settings)
    }
}

fn exceptions(list: &str) -> Vec<(String, Option<Pattern>)> {
    let entries =
        list.split(|c: char| c.is_whitespace() || ",;|\"'".contains(c)).filter(|entry| !entry.is_empty());
    entries.map(|entry| (entry.to_owned(), Pattern::exception(entry))).collect()
}

#[cfg(test)]
mod tests {
    use super::Protocol::*;
    use super::*;

    fn port(variables: &str, protocol: Protocol, host: &str) -> Result<Option<u16>, Cause> {
        let get =
            |name: &str| variables.split('&').find_map(|pair| Some(pair.strip_prefix(name)?[1..].to_owned()));
        let chosen = Routes::from_variables(&get).choose(protocol, &Destination::new(host, 443).unwrap())?;
        Ok(chosen.map(|proxy| proxy.address.port))
    }

    #[test]
    fn variables_choose_the_proxy() {
        for (variables, http, https) in [
            ("", None, None),
            ("HTTP_PROXY=p:1", Some(1), None),
            ("HTTPS_PROXY=p:1&https_proxy=p:2", None, Some(2)),
            ("HTTPS_PROXY=p:1&https_proxy=&all_proxy=p:3", Some(3), Some(1)),
            ("HTTP_PROXY=p:1&HTTPS_PROXY=p:2&ALL_PROXY=socks5://p", Some(1), Some(2)),
            ("ALL_PROXY=p:1&NO_PROXY=b.test, ?? ,,.a.test", None, None),
        ] {
            let chosen = [Http, Https, Other].map(|protocol| port(variables, protocol, "a.test").unwrap());
            assert_eq!(chosen, [http, https, None], "{variables}");
        }
    }

    #[test]
    fn an_unusable_variable_fails_only_the_connections_that_need_it() {
        let variables = "ALL_PROXY=socks5://p";
        assert!(
            port(variables, Https, "a.test").unwrap_err().to_string().starts_with("ALL_PROXY: only http://")
        );
        for host in ["localhost", "a.LOCALHOST.", "127.0.0.1", "[::1]", "0"] {
            assert_eq!(port(variables, Https, host), Ok(None));
        }
    }

    #[test]
    fn the_proxy_is_no_destination() {
        assert_eq!(port("HTTP_PROXY=p.test:443", Https, "P.test"), Err(Cause::IsProxy));
    }
}
