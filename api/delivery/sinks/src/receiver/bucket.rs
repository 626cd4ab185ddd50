//! Signed requests to a bucket of S3, and the settings that a sink applies to it or checks on it.

use aws_lc_rs::digest::{SHA256, digest};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use http::{HeaderMap, Method};
use only1mcp_domain::model::Sink;

use super::aws::Signer;
use super::xml::elements;
use super::{Connector, lifecycle};
use crate::attempt::{AttemptResult, Outgoing};
use crate::form::or;
use crate::ports::Credentials;

pub(super) struct Bucket<'l> {
    link: &'l Connector,
    pub(super) name: &'l str,
    /// The key prefix of all objects of the sink.
    pub(super) prefix: String,
    pub(super) region: &'l str,
    credentials: Credentials,
}

impl<'l> Bucket<'l> {
    pub(super) async fn of(link: &'l Connector) -> AttemptResult<Self> {
        let sink = &link.sink;
        let path = sink.url.trim_start_matches("s3://").trim_end_matches('/');
        let (name, directory) = path.split_once('/').unwrap_or((path, ""));
        let prefix = match sink.form() {
            // A class follows, and Security Lake allows no further directory.
            "parquet" => format!("{}-", or(directory, "ext/only1mcp")),
            Sink::REPORTS => format!("{}/{}/{}/", or(directory, "reports"), sink.tenant, sink.id),
            _ => format!("{}/{}/{}/", or(directory, "audit"), sink.tenant, sink.id),
        };
        let credentials = if sink.node_identity {
            link.shared.node.aws_credentials().await?
        } else {
            Credentials::new(&sink.user, &sink.secret, None, None, "sink")
        };
        Ok(Self { link, name, prefix, region: or(&sink.region, "us-east-1"), credentials })
    }

    /// `path`: an object key, or a bucket-level query.
    pub(super) fn request(&self, method: Method, path: &str) -> Outgoing {
        let Self { name, region, .. } = self;
        let path =
            if path.starts_with('?') { path.to_owned() } else { format!("/{}", path.replace('=', "%3D")) };
        let endpoint = or(
            self.link.sink.endpoint.trim_end_matches('/').to_owned(),
            format!("https://s3.{region}.amazonaws.com"),
        );
        Outgoing::new(method, &format!("{endpoint}/{name}{path}"))
    }

    pub(super) async fn send(&self, request: Outgoing) -> AttemptResult<String> {
        Ok(self.exchange(request).await?.1)
    }

    async fn exchange(&self, mut request: Outgoing) -> AttemptResult<(HeaderMap, String)> {
        if request.method == Method::PUT {
            let sum = BASE64_STANDARD.encode(digest(&SHA256, &request.body));
            request =
                request.header("x-amz-sdk-checksum-algorithm", "SHA256").header("x-amz-checksum-sha256", sum);
        }
        Signer { link: self.link, credentials: &self.credentials, region: self.region }
            .send("s3", request)
            .await
    }

    /// Returns the bucket as accessed with the IAM role for an OCSF class, or unchanged if the sink has none.
    pub(super) async fn for_class(&self, class: &str) -> AttemptResult<Self> {
        let signer = Signer { link: self.link, credentials: &self.credentials, region: self.region };
        let credentials = match self.link.sink.roles.get(class) {
            Some(role) => signer.assume_role(role).await?,
            None => self.credentials.clone(),
        };
        Ok(Self { prefix: self.prefix.clone(), credentials, ..*self })
    }

    /// Empty if the bucket has none.
    pub(super) async fn setting(&self, name: &str) -> AttemptResult<String> {
        Ok(self.setting_with_headers(name).await?.1)
    }

    pub(super) async fn setting_with_headers(&self, name: &str) -> AttemptResult<(HeaderMap, String)> {
        match self.exchange(self.request(Method::GET, &format!("?{name}"))).await {
            Err(failure) if failure.status == 404 && !failure.why.ends_with("NoSuchBucket") => {
                Ok(Default::default())
            }
            Ok((_, xml)) if xml.is_empty() => Err("broke off its answer".into()),
            answer => answer,
        }
    }

    /// Nothing is written without the requested object lock. Other misconfigurations do not block archiving.
    pub(super) async fn maintain(&self) -> AttemptResult {
        if !self.link.sink.lock.is_empty()
            && elements(&self.setting("object-lock").await?, "ObjectLockEnabled") != ["Enabled"]
        {
            return Err("has no object lock: switch that on for the bucket".into());
        }
        let checked = [
            ("life cycle", lifecycle::apply(&self.link.sink, self).await),
            ("replication", self.check_replication().await),
        ];
        let flaws: Vec<_> = checked
            .into_iter()
            .filter_map(|(what, tried)| Some(format!("{what}: {}", tried.err()?.why)))
            .collect();
        if !flaws.is_empty() {
            self.link.remark(flaws.join("; "));
        }
        Ok(())
    }

    async fn check_replication(&self) -> AttemptResult {
        if !self.link.sink.replicated {
            return Ok(());
        }
        for rule in elements(&self.setting("replication").await?, "Rule") {
            // These have a status of their own.
            let parts = [
                "Destination",
                "DeleteMarkerReplication",
                "SourceSelectionCriteria",
                "ExistingObjectReplication",
            ];
            let bare = parts.iter().fold(rule.to_owned(), |rest, name| {
                rest.replace(&format!("<{name}>{}</{name}>", elements(rule, name).concat()), "")
            });
            let covers =
                self.prefix.starts_with(&elements(&bare, "Prefix").concat()) && !bare.contains("<Tag>");
            let takes_keys = self.link.sink.encryption != "kms"
                || elements(rule, "SseKmsEncryptedObjects").concat().contains("Enabled");
            if elements(&bare, "Status") == ["Enabled"] && covers && takes_keys {
                let arn = elements(rule, "Bucket").concat();
                let copy = Bucket {
                    name: arn.rsplit(':').next().unwrap_or_default(),
                    prefix: String::new(),
                    credentials: self.credentials.clone(),
                    ..*self
                };
                let location = copy
                    .setting("location")
                    .await
                    .map_err(|failure| failure.advise("the copy's region cannot be read"))?;
                let region =
                    super::xml::values(&location).unwrap_or_default().pop().map(|(_, region)| region);
                let region = region.as_deref().unwrap_or_default();
                if or(region, "us-east-1") != self.region {
                    return Ok(());
                }
            }
        }
        Err("no enabled rule copies these objects to another region".into())
    }
}
