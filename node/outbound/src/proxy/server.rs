//! The address of a proxy, and the credentials for it. No error quotes the URL, which may hold a password.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use http::HeaderValue;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, percent_encode};
use zeroize::Zeroizing;

use crate::destination::{Destination, split_port};
use crate::reload::Reloaded;
use crate::{ProxyConfig, SettingsError};

/// All but the unreserved characters. Source: RFC 3986, section 2.3.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

type Password = Zeroizing<Vec<u8>>;

pub(crate) struct Proxy {
    pub(crate) address: Destination,
    user: Vec<u8>,
    password: Password,
    password_file: Option<Reloaded<Password>>,
}

impl Proxy {
    /// Reads `[http://][USER[:PASSWORD]@]HOST[:PORT]`. A URL parser would take a part of a password with an unencoded
    /// `#` or `/` for the host.
    pub(crate) fn parse(url: &str) -> Result<Self, SettingsError> {
        let (scheme, rest) = url.trim().split_once("://").unwrap_or(("http", url.trim()));
        if !scheme.eq_ignore_ascii_case("http") {
            return Err("only http:// proxies are supported; they carry HTTPS too".into());
        }
        let (credentials, address) = rest.rsplit_once('@').unwrap_or(("", rest));
        let address = split_port(address.trim_end_matches('/'))
            .and_then(|(host, port)| Destination::new(host, port.unwrap_or(80)).ok())
            .ok_or("not a valid proxy URL; write http://HOST:PORT")?;
        let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
        let [user, password] = [user, password].map(|text| Vec::from_iter(percent_decode_str(text)));
        Ok(Self { address, user, password: password.into(), password_file: None })
    }

    pub(crate) fn from_config(config: &ProxyConfig) -> Result<Self, SettingsError> {
        let mut proxy = Self::parse(&config.url).map_err(|error| error.at("url"))?;
        if let Some(user) = &config.user {
            proxy.user = user.clone().into_bytes();
        }
        if let Some(path) = &config.password_file {
            if proxy.user.is_empty() {
                return Err("user: is required with password_file".into());
            }
            let file = Reloaded::open(&[path], |content| {
                let line =
                    content.split(|byte| b"\r\n".contains(byte)).next().filter(|line| !line.is_empty());
                Ok(Password::new(line.ok_or("its first line is empty")?.to_vec()))
            });
            proxy.password_file = Some(file.map_err(|error| error.at("password_file"))?);
        }
        Ok(proxy)
    }

    pub(crate) fn has_credentials(&self) -> bool {
        !self.user.is_empty() || !self.password.is_empty()
    }

    fn password(&self) -> Password {
        self.password_file.as_ref().map_or_else(|| self.password.clone(), |file| Password::clone(&file.get()))
    }

    pub(crate) fn authorization(&self) -> Option<HeaderValue> {
        let pair =
            self.has_credentials().then(|| Zeroizing::new([&self.user[..], &self.password()].join(&b':')))?;
        let mut value = HeaderValue::try_from(format!("Basic {}", BASE64_STANDARD.encode(pair))).ok()?;
        value.set_sensitive(true);
        Some(value)
    }

    pub(crate) fn url(&self, with_credentials: bool) -> String {
        if with_credentials && self.has_credentials() {
            let password = self.password();
            let [user, password] = [&self.user, &*password].map(|bytes| percent_encode(bytes, ESCAPED));
            format!("http://{user}:{password}@{}", self.address)
        } else {
            format!("http://{}", self.address)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_read_as_people_write_them() {
        for (written, read) in [
            ("proxy.test:3128", "http://proxy.test:3128"),
            (" HTTP://Proxy.test/\n", "http://proxy.test:80"),
            ("http://[fd00::1]:8080", "http://[fd00::1]:8080"),
            ("http://corp%5Cann:p%40ss%20+@proxy.test:1", "http://corp%5Cann:p%40ss%20%2B@proxy.test:1"),
            ("http://ann:12#/@:%@proxy.test:1", "http://ann:12%23%2F%40%3A%25@proxy.test:1"),
        ] {
            assert_eq!(Proxy::parse(written).unwrap().url(true), read);
        }
        for url in [
            "socks5://a:hush@p.test",
            "https://p.test",
            "http://a:hush",
            "http://",
            "p.test:65536",
            "p.test/a.pac",
        ] {
            assert!(!Proxy::parse(url).err().unwrap().0.contains("hush"));
        }
    }
}
