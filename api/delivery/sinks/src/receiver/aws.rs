//! Signs requests to AWS, and assumes IAM roles.

use std::time::{Duration, UNIX_EPOCH};

use aws_lc_rs::digest::{SHA256, digest};
use aws_sigv4::http_request::{
    PayloadChecksumKind, PercentEncodingMode, SignableBody, SignableRequest, SigningSettings, sign,
};
use aws_sigv4::sign::v4::SigningParams;
use http::{HeaderMap, Method};
use only1mcp_domain::hex;

use super::Connector;
use super::connect::{query, word};
use super::xml::elements;
use crate::attempt::{AttemptResult, Outgoing, in_time};
use crate::ports::Credentials;

/// A role's session lasts an hour.
const ROLE_REUSE_MS: u64 = 30 * 60_000;

pub(super) struct Signer<'a> {
    pub(super) link: &'a Connector,
    pub(super) credentials: &'a Credentials,
    pub(super) region: &'a str,
}

impl Signer<'_> {
    pub(super) async fn send(
        &self,
        service: &str,
        mut request: Outgoing,
    ) -> AttemptResult<(HeaderMap, String)> {
        let signed =
            self.signature(service, &request).ok_or("has an address or a key that cannot be signed")?;
        request.headers.extend(signed);
        let (headers, body) = in_time(self.link.fetch_with_headers(request)).await.map_err(|failure| {
            let code = elements(&String::from_utf8_lossy(&failure.body), "Code").concat();
            if word(&code).is_empty() { failure } else { failure.advise(&code) }
        })?;
        Ok((headers, String::from_utf8_lossy(&body).into_owned()))
    }

    fn signature(&self, service: &str, request: &Outgoing) -> Option<Vec<(String, String)>> {
        let mut settings = SigningSettings::default();
        settings.payload_checksum_kind = PayloadChecksumKind::XAmzSha256;
        settings.percent_encoding_mode = PercentEncodingMode::Single;
        let (identity, now) =
            (self.credentials.clone().into(), UNIX_EPOCH + Duration::from_millis(self.link.now_ms()));
        let params = SigningParams::builder().identity(&identity).region(self.region).name(service);
        let params = params.time(now).settings(settings).build().ok()?;
        let headers = request.headers.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let body = SignableBody::Precomputed(hex::encode(digest(&SHA256, &request.body).as_ref()));
        let signable = SignableRequest::new(request.method.as_str(), &request.url, headers, body).ok()?;
        let signed = sign(signable, &params.into()).ok()?;
        Some(signed.output().headers().map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// Source: AWS Security Token Service API, `AssumeRole`.
    pub(super) async fn assume_role(&self, role: &str) -> AttemptResult<Credentials> {
        let (link, sink) = (self.link, &self.link.sink);
        let known = link.memory().roles.get(role).cloned();
        if let Some((_, credentials)) = known.filter(|(until_ms, _)| link.now_ms() < *until_ms) {
            return Ok(credentials);
        }
        let mut fields = vec![
            ("Action", "AssumeRole"),
            ("Version", "2011-06-15"),
            ("RoleArn", role),
            ("RoleSessionName", "only1mcp"),
        ];
        fields.extend(Some(("ExternalId", &*sink.external_id)).filter(|(_, id)| !id.is_empty()));
        // S3-compatible stores serve STS at their own endpoint.
        let is_aws =
            sink.endpoint.is_empty() || sink.endpoint.trim_end_matches('/').ends_with(".amazonaws.com");
        let url =
            if is_aws { format!("https://sts.{}.amazonaws.com", self.region) } else { sink.endpoint.clone() };
        let request = Outgoing::new(Method::POST, &format!("{}/", url.trim_end_matches('/')));
        let response =
            self.send("sts", request.body("application/x-www-form-urlencoded", query(&fields))).await;
        let (_, xml) = response
            .map_err(|failure| failure.advise("the role cannot be assumed: check roles and external_id"))?;
        let [Some(id), Some(secret), Some(token)] =
            ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(|name| elements(&xml, name).pop())
        else {
            return Err("gives no credentials for the role".into());
        };
        let credentials = Credentials::new(id, secret, Some(token.to_owned()), None, "role");
        link.memory().roles.insert(role.to_owned(), (link.now_ms() + ROLE_REUSE_MS, credentials.clone()));
        Ok(credentials)
    }
}
