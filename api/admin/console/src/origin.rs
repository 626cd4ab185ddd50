//! The site at which the browser reaches the console, and whether a form comes from there.

use http::header::{FORWARDED, HOST, ORIGIN};
use http::request::Parts;
use only1mcp_login::{LoginOptions, ProviderOption};

/// The configured origins of a node's console, as `https://host:port`.
#[derive(Clone, Debug, Default)]
pub struct Origins {
    /// `console.url`.
    pub public: Option<String>,
    /// That of the admin port, if the console is served there.
    pub admin_port: Option<String>,
}

impl Origins {
    /// Returns where a login at the provider returns: to the request's host if that is a configured name, and otherwise
    /// to the console's main one. Anybody can send any `Host`, and could so obtain another person's code.
    pub(crate) fn of_login(
        &self,
        host: &str,
        tenant: &LoginOptions,
        provider: &ProviderOption,
    ) -> Option<String> {
        let on_http_port = self.admin_port.is_none();
        let of_provider = on_http_port.then(|| provider.address.clone());
        let of_tenant = tenant.custom_domain.as_ref().filter(|_| on_http_port);
        let of_tenant = of_tenant.map(|domain| format!("https://{domain}"));
        let mut known = [&self.public, &self.admin_port, &of_provider, &of_tenant].into_iter().flatten();
        let here = known.find(|origin| has_host(origin, host));
        here.or(self.public.as_ref()).or(of_provider.as_ref()).cloned()
    }

    /// Returns the request's origin, unless the console is on the admin port, which does not serve MCP.
    pub(crate) fn of_gateway(&self, request: &Parts, is_encrypted: bool) -> Option<String> {
        self.admin_port.is_none().then(|| self.of_host(request, is_encrypted))
    }

    /// Returns the origin that the browser shows. A proxy in front of `console.url` may have replaced the host.
    pub(crate) fn of_request(&self, request: &Parts, is_encrypted: bool) -> String {
        let public = self
            .public
            .clone()
            .filter(|origin| header(request, "referer").starts_with(&format!("{origin}/")));
        public.unwrap_or_else(|| self.of_host(request, is_encrypted))
    }

    fn of_host(&self, request: &Parts, is_encrypted: bool) -> String {
        let scheme = if is_encrypted || self.is_https(request) { "https" } else { "http" };
        format!("{scheme}://{}", host(request))
    }

    /// Whether the browser uses TLS, perhaps to a load balancer. A false claim only makes the sender's cookies `Secure`.
    pub(crate) fn is_https(&self, request: &Parts) -> bool {
        let forwarded = header(request, FORWARDED.as_str()).to_ascii_lowercase().replace('"', "");
        let public = self.public.as_deref().filter(|origin| has_host(origin, host(request)));
        header(request, ORIGIN.as_str()).starts_with("https://")
            || header(request, "x-forwarded-proto").starts_with("https")
            || forwarded.contains("proto=https")
            || public.is_some_and(|origin| origin.starts_with("https://"))
    }

    /// Whether a browser reports that the request comes from another origin. Other clients report nothing.
    /// Source: Fetch Metadata Request Headers, "Sec-Fetch-Site". Browsers send it only to https sites and loopback.
    pub(crate) fn is_cross_origin(&self, request: &Parts) -> bool {
        match (header(request, "sec-fetch-site"), header(request, ORIGIN.as_str())) {
            ("same-origin" | "none", _) | ("", "") => false,
            ("", origin) => !has_host(origin, host(request)) && self.public.as_deref() != Some(origin),
            _ => true,
        }
    }
}

/// Returns a header's text; empty if there is none.
pub(crate) fn header<'r>(request: &'r Parts, name: &str) -> &'r str {
    request.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Returns the host and port that the request names.
pub(crate) fn host(request: &Parts) -> &str {
    request.uri.authority().map_or_else(|| header(request, HOST.as_str()), |authority| authority.as_str())
}

fn has_host(origin: &str, host: &str) -> bool {
    origin.split_once("://").is_some_and(|(_, own)| own.eq_ignore_ascii_case(host))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(headers: &[(&str, &str)]) -> Parts {
        let request = http::Request::post("/console/").header(HOST, "mcp.example");
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        request.body(()).unwrap().into_parts().0
    }

    #[test]
    fn a_login_returns_only_to_a_configured_origin() {
        let tenant =
            LoginOptions { custom_domain: Some("mcp.acme.example".to_owned()), ..LoginOptions::default() };
        let address = "https://mcp.example".to_owned();
        let provider = ProviderOption { id: "company".to_owned(), title: String::new(), address };
        let (public, admin) = (Some("https://console.example"), Some("https://node-1:7402"));
        for (public, admin_port, host, expected) in [
            (None, None, "mcp.example", Some("https://mcp.example")),
            (None, None, "MCP.acme.example", Some("https://mcp.acme.example")),
            (None, None, "other.example", Some("https://mcp.example")),
            (public, None, "other.example", public),
            (None, admin, "node-1:7402", admin),
            (None, admin, "mcp.example", None),
            (public, admin, "mcp.acme.example", public),
        ] {
            let origins =
                Origins { public: public.map(str::to_owned), admin_port: admin_port.map(str::to_owned) };
            assert_eq!(origins.of_login(host, &tenant, &provider).as_deref(), expected, "{host} {origins:?}");
        }
    }

    #[test]
    fn forms_of_other_origins_are_recognized() {
        let is_foreign = |headers: &[(&str, &str)]| Origins::default().is_cross_origin(&request(headers));
        assert!(!is_foreign(&[]));
        assert!(!is_foreign(&[("origin", "https://mcp.example")]));
        assert!(!is_foreign(&[("origin", "https://balancer.example"), ("sec-fetch-site", "same-origin")]));
        assert!(is_foreign(&[("origin", "https://mcp.example:444")]));
        assert!(is_foreign(&[("origin", "null")]));
        assert!(is_foreign(&[("origin", "https://mcp.example"), ("sec-fetch-site", "same-site")]));
    }

    #[test]
    fn tls_to_a_load_balancer_is_recognized() {
        for header in [
            ("origin", "https://mcp.example"),
            ("x-forwarded-proto", "https"),
            ("forwarded", "for=a;Proto=\"https\""),
        ] {
            assert!(Origins::default().is_https(&request(&[header])), "{header:?}");
        }
        assert!(!Origins::default().is_https(&request(&[("origin", "http://mcp.example")])));
        let public = Some("https://mcp.example".to_owned());
        assert!(Origins { public, admin_port: None }.is_https(&request(&[])));
    }
}
