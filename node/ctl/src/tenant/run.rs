//! Provisions a tenant. One entry of the log decides: what fails before it is undone, and what fails after it is finished
//! by the next run, because a tenant is never deleted and a mail never called back.

use anyhow::{Context as _, anyhow, bail, ensure};
use only1mcp_client::provisioning::{ExistingTenant, Recipe, node_address};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::hook::{Hook, Interrupts};
use super::journal::{Journal, RunSuperseded, apply, everywhere};
use super::order::{TenantSpec, without_region};
use super::place;
use super::plan::{ADMIN, COMPUTE, Plan, WELCOME};
use super::progress::{report_progress, why, within};
use super::provision::{Options, settings};
use super::undo;
use crate::client::session::Session;

pub(super) struct Run<'r> {
    pub(super) session: &'r Session,
    pub(super) options: &'r Options,
    pub(super) plan: &'r Plan,
    pub(super) order: TenantSpec,
    pub(super) journal: Journal<'r>,
    pub(super) is_made: bool,
}

fn record(tenant: m::Tenant) -> pb::Record {
    pb::Record { kind: Some(pb::record::Kind::Tenant(tenant)) }
}

fn with_contents(tenant: m::Tenant, contents: &[pb::Record]) -> Vec<pb::Record> {
    std::iter::once(record(tenant)).chain(contents.iter().cloned()).collect()
}

impl Run<'_> {
    /// Checks all that does not depend on a hook's answer. Changes nothing.
    pub(super) async fn check(&self) -> anyhow::Result<()> {
        let Self { session, options, plan, order, .. } = self;
        let has_hooks = plan.hooks(false).next().is_some();
        // A hook may still answer with an address, or with the other half of region and key.
        let address = self
            .address()
            .await
            .or_else(|why| if has_hooks { Ok("https://gateway.invalid".to_owned()) } else { Err(why) })?;
        let contents = order.contents(plan, options, &address)?;
        let is_open =
            has_hooks && (order.tenant.data_region.is_empty() || order.tenant.encryption_key_id.is_empty());
        let known = |tenant: m::Tenant| if is_open { without_region(&tenant) } else { tenant };
        self.rehearse(session, with_contents(known(order.tenant_here()), &contents)).await?;
        if plan.hook(COMPUTE).is_none()
            && let Some(own) = place::check(session, order).await?
        {
            self.dry_run_remote(&own, with_contents(known(order.tenant_there()), &contents)).await?;
        }
        if plan.has(WELCOME) && plan.hook(WELCOME).is_none() && !self.journal.progress.mailed {
            options.mail.check().await?;
        }
        Ok(())
    }

    async fn address(&self) -> anyhow::Result<String> {
        match self.order.known_address() {
            Some(address) => Ok(address),
            None => node_address(&place::status(self.session).await?),
        }
    }

    /// Has a node try the records on a copy of its state. Nobody else's tenant may get our administrator.
    async fn rehearse(&self, session: &Session, records: Vec<pb::Record>) -> anyhow::Result<()> {
        let id = &self.options.id;
        match ExistingTenant::read(session, id).await? {
            ExistingTenant::Nothing => {}
            ExistingTenant::Provisioned(_) if self.is_made => {}
            ExistingTenant::Provisioned(_) | ExistingTenant::Other => bail!("tenant {id} already exists"),
        }
        let tried =
            apply(session, pb::ApplyRequest { dry_run: true, ..self.journal.request(records) }).await?;
        ensure!(
            !tried.differences.iter().any(|one| one.forbidden),
            "it requires GlobalAdmin in the tenant system"
        );
        Ok(())
    }

    async fn dry_run_remote(&self, own: &Session, records: Vec<pb::Record>) -> anyhow::Result<()> {
        self.rehearse(own, records).await.map_err(|failure| within("the tenant's own cluster", &failure))
    }

    pub(super) async fn carry_out(&mut self, recipe: &Recipe) -> anyhow::Result<()> {
        let (began, id) = (Instant::now(), &self.options.id);
        let mut interrupts = Interrupts::catch()?;
        self.journal.begin(self.options.take_over).await?;
        let Err(failure) = Box::pin(self.steps(began, &mut interrupts)).await else { return Ok(()) };
        if failure.is::<RunSuperseded>() {
            return Err(failure);
        }
        let cause = why(&failure);
        if self.is_made {
            let _ = self.journal.leave().await;
            bail!(
                "tenant {id} is created, but {cause}\nThe same command finishes it (PROVISIONING_UNFINISHED)"
            );
        }
        match undo::all(self.session, (recipe, self.options), &mut self.journal, &mut interrupts).await {
            Ok(()) => {
                bail!("{cause}\nEverything that was started for {id} is undone (PROVISIONING_UNDONE)")
            }
            Err(failure) => Err(undo::left(&mut self.journal, failure, &format!("{cause}\nThen ")).await),
        }
    }

    async fn steps(&mut self, began: Instant, interrupts: &mut Interrupts) -> anyhow::Result<()> {
        let (plan, options) = (self.plan, self.options);
        for hook in plan.hooks(false) {
            interrupts.check()?;
            if !self.is_made && !self.journal.progress.begun.contains(&hook.action) {
                self.journal.progress.begun.push(hook.action.clone());
            }
            let printed = self.run_hook(hook, None, interrupts).await?;
            self.order
                .take(&printed)
                .with_context(|| format!("the output of the hook {} is invalid", hook.action))?;
        }
        let address = self.address().await?;
        if self.order.known_address().is_none() {
            report_progress(&format!("warning: {address} is one node; --address names a load balancer"));
        }
        let own = Box::pin(self.make(&address, interrupts)).await?;
        let home = own.as_ref().unwrap_or(self.session);
        let url = format!("{address}/t/{}/mcp", options.id);
        self.order.address = Some(address);
        // The administrator is welcomed when everything is there.
        for hook in plan.hooks(true).filter(|hook| hook.action != WELCOME) {
            self.run_hook(hook, None, interrupts).await?;
        }
        let invitation = Box::pin(self.welcome(home, &url, interrupts)).await?;
        let key = self.admin_key(home).await?;
        self.report(&url, invitation, key, began)?;
        self.journal.end().await
    }

    async fn run_hook(
        &mut self,
        hook: &Hook,
        invitation: Option<&str>,
        interrupts: &mut Interrupts,
    ) -> anyhow::Result<Vec<u8>> {
        self.journal.save(hook.timeout_ms).await?;
        report_progress(&format!("{}: running {}", hook.action, hook.program.display()));
        let Self { options, order, journal, .. } = self;
        let mut input = undo::input(hook, &options.id, &journal.progress.template);
        let more = [
            ("settings", settings(order.tenant.clone())),
            ("admin", json!({"id": options.admin, "email": options.admin_email})),
            ("address", json!(order.known_address())),
            ("facts", Value::Object(order.facts.clone())),
        ];
        let more = more.into_iter().chain(invitation.map(|link| ("invitation", json!(link))));
        if let Some(fields) = input.as_object_mut() {
            fields.extend(more.map(|(name, value)| (name.to_owned(), value)));
        }
        hook.run("do", &input, interrupts).await
    }

    /// Makes the tenant and its records. Returns the connection to its own cluster, if it has one.
    async fn make(&mut self, address: &str, interrupts: &mut Interrupts) -> anyhow::Result<Option<Session>> {
        let contents = self.order.contents(self.plan, self.options, address)?;
        let (here, there) = (self.order.tenant_here(), self.order.tenant_there());
        let own = place::check(self.session, &self.order).await?;
        self.rehearse(self.session, with_contents(here.clone(), if own.is_some() { &[] } else { &contents }))
            .await?;
        if let Some(own) = &own {
            self.dry_run_remote(own, with_contents(there.clone(), &contents)).await?;
        }
        // Personal data is encrypted under the key of their region only if an earlier entry has made it.
        let is_resident = !there.data_region.is_empty();
        let first: &[pb::Record] = if is_resident { &[] } else { &contents };
        interrupts.check()?;
        self.journal.commit(with_contents(here, if own.is_some() { &[] } else { first })).await?;
        self.is_made = true;
        report_progress(&format!("tenant {} is created", self.options.id));
        let write = |records| pb::ApplyRequest { options: everywhere(), ..self.journal.request(records) };
        if let Some(own) = &own {
            let made = apply(own, write(with_contents(there, first))).await;
            made.map_err(|status| within("its own cluster", &anyhow!(status)))?;
        }
        if is_resident {
            apply(own.as_ref().unwrap_or(self.session), write(contents)).await?;
        }
        Ok(own)
    }

    /// Invites the administrator. Returns the link if nobody has sent it.
    async fn welcome(
        &mut self,
        home: &Session,
        url: &str,
        interrupts: &mut Interrupts,
    ) -> anyhow::Result<Option<String>> {
        let (plan, options) = (self.plan, self.options);
        if !plan.has(ADMIN) || self.journal.progress.mailed {
            return Ok(None);
        }
        let (tenant, principal) = (options.id.clone(), options.admin.clone());
        let request = pb::ResetCredentialRequest {
            options: everywhere(),
            tenant,
            principal,
            factors: false,
            invite: true,
            invite_to_provider: String::new(),
        };
        let link = home.send(request).await?.invitation;
        if let Some(hook) = plan.hook(WELCOME) {
            self.run_hook(hook, Some(&link), interrupts).await?;
        } else if let Some(to) = options.admin_email.as_ref().filter(|_| plan.has(WELCOME)) {
            options.mail.send(to, &self.order.tenant.name, url, &link).await?;
        } else {
            return Ok(Some(link));
        }
        self.journal.progress.mailed = true;
        self.journal.save(0).await.map(|()| None)
    }

    async fn admin_key(&self, home: &Session) -> anyhow::Result<Option<String>> {
        let Some(ttl_ms) = self.options.admin_key else { return Ok(None) };
        let (tenant, principal, label) =
            (self.options.id.clone(), self.options.admin.clone(), "provisioning".to_owned());
        let request = pb::CreateKeyRequest {
            options: everywhere(),
            tenant,
            principal,
            label,
            ttl_ms,
            ..Default::default()
        };
        Ok(Some(home.send(request).await?.key))
    }

    fn report(
        &self,
        url: &str,
        invitation: Option<String>,
        key: Option<String>,
        began: Instant,
    ) -> anyhow::Result<()> {
        let (Options { id, admin, .. }, took, mailed) =
            (self.options, began.elapsed(), self.journal.progress.mailed);
        let mut lines = vec![
            format!("tenant {id} is provisioned, in {:.1} s", took.as_secs_f64()),
            format!("MCP clients connect to {url}"),
        ];
        lines.extend(mailed.then(|| format!("the invitation was mailed to {admin}")));
        lines.extend(
            invitation.as_ref().map(|link| format!("the invitation of {admin}, shown only once: {link}")),
        );
        lines.extend(key.as_ref().map(|key| format!("the key of {admin}, shown only once: {key}")));
        let record = json!({
            "tenant": id, "changed": true, "url": url, "admin": self.plan.has(ADMIN).then_some(admin), "mailed": mailed,
            "invitation": invitation, "key": key, "took_ms": u64::try_from(took.as_millis())?, "actions": self.plan.rows(),
        });
        self.session.printer.done(&lines.join("\n"), &record)
    }
}
