//! A browser that keeps cookies and fills in forms, and a person of the gateway's own who uses it.

use std::collections::BTreeMap;

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{LoginPolicy, Principal, Provider, Reset};
use only1mcp_domain::secret;
use only1mcp_login::LoginPort as _;

use crate::records;
use crate::world::{BACK, ISSUER, Page, SITE, World};

pub const PASSWORD: &str = "seven green lanterns";

pub fn policy() -> LoginPolicy {
    LoginPolicy::new(TenantId::system(), RecordId::new("default").unwrap())
}

#[derive(Clone)]
pub struct Browser<'w> {
    world: &'w World,
    pub cookies: BTreeMap<String, String>,
    pub page: Page,
}

impl World {
    /// With Pat, who has chosen a password.
    pub async fn with_pat() -> Self {
        let world = Self::new();
        let own = Provider::new(TenantId::system(), RecordId::new("own").unwrap());
        world.cluster.put(Provider { r#type: "password".to_owned(), address: SITE.to_owned(), ..own });
        world
            .cluster
            .put(Principal { email: "pat@example.com".to_owned(), ..records::principal("system", "pat") });
        let mut browser = world.browser();
        browser
            .open(&world.invite("first"))
            .await
            .press("Set the password", &[("password", PASSWORD)])
            .await
            .says("You are logged in");
        world
    }

    pub fn reset(&self, factors: bool, secret: Option<&str>) {
        let (state, _) = self.cluster.state();
        let key = state.cluster.clone().unwrap().key_hash_key;
        let invitation = secret.map(|text| (records::key_id("invitation"), secret::mac(&key, text)));
        let reset = Reset {
            tenant: TenantId::system(),
            principal: records::principal_id("pat"),
            factors,
            invitation,
            address: state.login_name(&TenantId::system(), "pat@example.com"),
            is_unseen: false,
        };
        self.cluster.command(records::operator(), Command::ResetCredential(reset));
    }

    pub fn invite(&self, secret: &str) -> String {
        self.reset(false, Some(secret));
        format!("{ISSUER}/invitation?person=pat&secret={secret}")
    }

    pub fn browser(&self) -> Browser<'_> {
        Browser { world: self, cookies: BTreeMap::new(), page: Page::default() }
    }

    /// A new browser, in which a client has asked and Pat has typed this password.
    pub async fn typed(&self, password: &str) -> Browser<'_> {
        let mut browser = self.browser();
        browser.connect().await.log_in(password).await;
        browser
    }

    /// A new browser, in which Pat has asked for the account and typed the password.
    pub async fn account(&self) -> Browser<'_> {
        let mut browser = self.browser();
        browser.open(&format!("{ISSUER}/account")).await.log_in(PASSWORD).await;
        browser
    }
}

fn between<'t>(text: &'t str, before: &'t str, after: &'t str) -> impl Iterator<Item = &'t str> {
    text.split(before).skip(1).map(move |rest| rest.split(after).next().unwrap())
}

impl Browser<'_> {
    fn header(&self) -> String {
        self.cookies.iter().map(|(name, value)| format!("{name}={value}; ")).collect()
    }

    pub async fn show(&mut self, mut page: Page) -> &mut Self {
        loop {
            let set = page.cookies.iter().map(|one| one.split_once('=').unwrap());
            self.cookies.extend(set.map(|(name, value)| (name.to_owned(), value.to_owned())));
            if !page.to.starts_with('/') {
                self.page = page;
                return self;
            }
            page = self.world.get(&format!("{SITE}{}", page.to), &self.header()).await;
        }
    }

    pub async fn open(&mut self, url: &str) -> &mut Self {
        self.show(self.world.get(url, &self.header()).await).await
    }

    pub async fn connect(&mut self) -> &mut Self {
        self.show(self.world.authorize(&self.world.client("v").await, &[]).await).await
    }

    pub async fn log_in(&mut self, password: &str) -> &mut Self {
        self.press("a password", &[])
            .await
            .press("Log in", &[("name", " Pat@Example.com"), ("password", password)])
            .await
    }

    /// Sends the form that has this text. `typed` also replaces hidden fields.
    pub async fn press(&mut self, text: &str, typed: &[(&str, &str)]) -> &mut Self {
        let page = self.page.text.clone();
        let form = between(&page, "<form", "</form>").find(|form| form.contains(text));
        let form = form.unwrap_or_else(|| panic!("no {text:?} in {page}"));
        let hidden = between(form, r#"type="hidden" name=""#, r#"">"#)
            .map(|field| field.split_once(r#"" value=""#).unwrap());
        let fields: BTreeMap<&str, &str> = hidden.chain(typed.iter().copied()).collect();
        let url = format!("{SITE}{}", between(form, r#"action=""#, "\"").next().unwrap());
        self.show(self.world.post_to(&url, &self.header(), &Vec::from_iter(fields)).await).await
    }

    #[track_caller]
    pub fn says(&mut self, text: &str) -> &mut Self {
        assert!(self.page.text.contains(text), "no {text:?} in {} {}", self.page.to, self.page.text);
        self
    }

    /// Whether the client has its code.
    pub fn is_in(&self) -> bool {
        self.page.to.starts_with(&format!("{BACK}?code="))
    }

    /// The texts that the page gives to copy.
    pub fn codes(&self) -> Vec<String> {
        between(&self.page.text, "<code>", "</code>").map(str::to_owned).collect()
    }
}
