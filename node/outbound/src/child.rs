//! The proxy and trust settings in the form that child processes read.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rustls::pki_types::CertificateDer;

use crate::Settings;
use crate::pattern::Pattern;
use crate::reload::Reloaded;
use crate::settings::variable;
use crate::tls::Roots;

/// The variables from which common runtimes and tools take the path of a CA bundle.
pub const TRUST_VARIABLES: &[&str] = &[
    "SSL_CERT_FILE",
    "NODE_EXTRA_CA_CERTS",
    "REQUESTS_CA_BUNDLE",
    "CURL_CA_BUNDLE",
    "PIP_CERT",
    "GIT_SSL_CAINFO",
];
/// Stands for a proxy variable that cannot be used, so that a child fails too instead of connecting directly.
const UNUSABLE_PROXY: &str = "http://unusable-proxy-variable.invalid";

impl Settings {
    /// Returns the proxy variables in upper and lower case; none without a proxy.
    pub fn proxy_variables(&self, with_credentials: bool) -> Vec<(String, String)> {
        let mut all = Vec::new();
        for (name, choice) in [("HTTP_PROXY", &self.routes.http), ("HTTPS_PROXY", &self.routes.https)] {
            all.extend(choice.as_ref().map(|choice| match choice {
                Ok(proxy) => (name, proxy.url(with_credentials)),
                Err(_) => (name, UNUSABLE_PROXY.to_owned()),
            }));
        }
        if all.is_empty() {
            return Vec::new();
        }
        let patterns = self.routes.exceptions.iter().flat_map(|(_, pattern)| pattern);
        let entries: Vec<_> = patterns.flat_map(Pattern::portable_entries).collect();
        let mut direct = Vec::new();
        for entry in entries.iter().map(String::as_str).chain(["localhost", "127.0.0.1", "::1"]) {
            if !direct.contains(&entry) {
                direct.push(entry);
            }
        }
        // Most programs understand `*` only as the whole value.
        all.push(("NO_PROXY", if direct.contains(&"*") { "*".to_owned() } else { direct.join(",") }));
        all.into_iter()
            .flat_map(|(name, value)| [(name.to_owned(), value.clone()), (name.to_ascii_lowercase(), value)])
            .chain([("NODE_USE_ENV_PROXY".to_owned(), "1".to_owned())])
            .collect()
    }

    pub fn proxy_ports(&self) -> Vec<u16> {
        let mut ports: Vec<_> = self.routes.proxies().map(|proxy| proxy.address.port).collect();
        ports.dedup();
        ports
    }

    /// Returns the system's roots, `outbound.ca` and `extra` as PEM; `None` if only the system's defaults apply.
    pub fn trust_bundle(&self, extra: &[CertificateDer<'static>]) -> Option<String> {
        let own = self.roots.as_ref().map(Reloaded::get);
        if own.is_none()
            && extra.is_empty()
            && variable("SSL_CERT_FILE").or(variable("SSL_CERT_DIR")).is_none()
        {
            return None;
        }
        let roots = [Roots::system()].into_iter().chain(own.as_deref());
        let mut pem = String::new();
        for certificate in roots.flat_map(|roots| &roots.certificates).chain(extra) {
            pem.push_str("-----BEGIN CERTIFICATE-----\n");
            pem.extend(certificate.chunks(48).map(|line| BASE64_STANDARD.encode(line) + "\n"));
            pem.push_str("-----END CERTIFICATE-----\n");
        }
        Some(pem)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_passed_on_only_on_request() {
        let settings =
            Settings::from_variables(|name| (name == "ALL_PROXY").then(|| "ann:hush@p.test:1".into()));
        assert!(
            settings
                .proxy_variables(true)
                .contains(&("https_proxy".into(), "http://ann:hush@p.test:1".into()))
        );
        let plain = settings.proxy_variables(false);
        assert!(plain.contains(&("HTTP_PROXY".into(), "http://p.test:1".into())));
        assert!(!format!("{plain:?} {settings:?}").contains("hush"));
        assert_eq!((settings.proxy_ports(), Settings::default().proxy_variables(true)), (vec![1], vec![]));
    }

    #[test]
    fn exceptions_are_translated_for_other_programs() {
        let translate = |list: &str| {
            let settings = Settings::from_variables(|name| match name {
                "ALL_PROXY" => Some("p.test:1".into()),
                "NO_PROXY" => Some(list.into()),
                _ => None,
            });
            settings.proxy_variables(false).into_iter().find(|(name, _)| name == "NO_PROXY").unwrap().1
        };
        for (list, expected) in [
            ("*.CORP.test corp.test:443 .corp.test https://corp.test./", "corp.test,.corp.test,"),
            ("a.test:8443 10.0.0.1:81 10.0.0.2/32", "a.test:8443,.a.test:8443,10.0.0.1:81,10.0.0.2,"),
            ("10.1.* 10.1.2.3/16", "10.1.0.0/16,10.1.0.0-10.1.255.255,"),
            ("[fd00::1]:443 [fd00::1] fd00:0::1/128", "fd00::1,"),
            ("fd00::/8 <local> *:80 10.1.*:80 a.test:x a{b.test ..", ""),
        ] {
            assert_eq!(translate(list), format!("{expected}localhost,127.0.0.1,::1"), "{list}");
        }
        assert_eq!(translate("a.test,*"), "*");
    }

    #[test]
    fn the_bundle_adds_to_the_roots_of_the_system() {
        let extra = [rcgen::generate_simple_self_signed([]).unwrap().cert.der().clone()];
        let bundle = Settings::default().trust_bundle(&extra).unwrap();
        let expected = [&Roots::system().certificates[..], &extra].concat();
        assert_eq!(crate::parse_certificates(bundle.as_bytes()).unwrap(), expected);
    }
}
