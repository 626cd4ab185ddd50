//! The plan as text and as JSON.

use std::fmt::{self, Display, Formatter};

use serde::Serialize;

use crate::answers::Answer;
use crate::deployment::Role;
use crate::files::{ADMINISTRATOR_KEY, JOIN_SECRET, KEY_FILE};
use crate::losses::{self, Loss, Outcome};
use crate::plan::{Node, Plan};
use crate::voters::majority;

const COLUMNS: usize = 100;

#[derive(Serialize)]
pub struct Report<'a> {
    #[serde(skip)]
    plan: &'a Plan<'a>,
    cluster: &'a str,
    voters: usize,
    timing: &'static str,
    nodes: &'a [Node<'a>],
    notes: Vec<String>,
    losses: Vec<Loss>,
    with_each_node: &'static str,
    sections: Vec<Answer>,
    files: Vec<String>,
    steps: Vec<Step>,
}

#[derive(Serialize)]
struct Step {
    what: String,
    command: String,
}

impl<'a> Report<'a> {
    pub fn new(plan: &'a Plan<'a>, sections: Vec<Answer>, files: Vec<String>) -> Self {
        let losses = losses::of(plan);
        Self {
            plan,
            cluster: &plan.args.name,
            voters: plan.voters(),
            timing: plan.timing(),
            nodes: &plan.nodes,
            notes: notes(plan, &losses),
            losses,
            with_each_node: losses::WITH_EACH_NODE,
            sections,
            files,
            steps: steps(plan),
        }
    }

    fn picture(&self, out: &mut Formatter<'_>) -> fmt::Result {
        let width = self.plan.zones.iter().map(|zone| zone.name.len()).max().unwrap_or(0);
        for region in &self.plan.regions {
            writeln!(out, "  {region}{}", if *region == self.plan.primary { " (primary)" } else { "" })?;
            let mut zones = self.plan.zones.iter().filter(|zone| zone.region == *region).peekable();
            while let Some(zone) = zones.next() {
                let branch = if zones.peek().is_some() { '├' } else { '└' };
                let role = if zone.role == Role::Active { "active" } else { "standby" };
                let nodes = " ●".repeat(zone.voters) + &" ○".repeat(zone.nodes - zone.voters);
                writeln!(out, "  {branch}─ {:width$}  {role:7} {nodes}", zone.name)?;
            }
        }
        writeln!(out, "  ● voter   ○ learner: holds everything and serves calls, without a vote\n")
    }
}

impl Display for Report<'_> {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        let (nodes, voters) = (self.nodes.len(), self.voters);
        writeln!(
            out,
            "Cluster {}: nodes {nodes}, voters {voters}, majority {}\n",
            self.cluster,
            majority(voters)
        )?;
        self.picture(out)?;
        self.notes.iter().try_for_each(|note| paragraph(out, "  - ", note))?;
        for Loss { scope, name, outcome, nodes_left, voters_left, stops, lost, recovery } in &self.losses {
            let verdict = if *outcome == Outcome::GoesOn { "goes on" } else { "STOPS" };
            write!(out, "\nWithout {scope} {name} the cluster {verdict}: ")?;
            writeln!(out, "{nodes_left} of {nodes} nodes, {voters_left} of {voters} voters")?;
            paragraph(out, "  stops     ", stops)?;
            paragraph(out, "  lost      ", lost)?;
            paragraph(out, "  recovery  ", recovery)?;
        }
        writeln!(out, "\nIn each case")?;
        paragraph(out, "  ", self.with_each_node)?;
        writeln!(out, "\nHow the file was used")?;
        for Answer { section, used, fields, answer } in &self.sections {
            let head = if *used { "  used      " } else { "  needless  " };
            paragraph(out, head, &format!("{section}: {}", fields.join(", ")))?;
            paragraph(out, "            → ", answer)?;
        }
        writeln!(out, "\nNext, on hosts with the package (for Helm, see the head of each file in helm/)")?;
        for (number, step) in (1..).zip(&self.steps) {
            paragraph(out, &format!("  {number}. "), &step.what)?;
            writeln!(out, "       {}", step.command)?;
        }
        Ok(())
    }
}

/// Non-obvious consequences of the topology.
fn notes(plan: &Plan<'_>, losses: &[Loss]) -> Vec<String> {
    let mut notes = Vec::new();
    if plan.voters() == 1 {
        notes.push("The cluster stops with its only voter. Three nodes survive the loss of one.".to_owned());
    }
    for Loss { scope, name, .. } in losses.iter().filter(|loss| loss.outcome != Outcome::GoesOn) {
        notes.push(match *scope {
            "zone" => format!("Zone {name} holds the majority. It takes three zones to survive the loss of any."),
            _ if plan.is_far() => format!(
                "Of two regions one always holds the majority, however voters are placed: here {name}. The other \
                 does not take over by itself. One node in a third region would change that, and make every answer \
                 wait for another region."
            ),
            _ => format!("All nodes are in {name}: keep backups in another region."),
        });
    }
    if plan.is_far() {
        let near = plan.nodes.iter().filter(|node| node.voter && node.region == plan.primary).count();
        let answers = if near >= majority(plan.voters()) {
            format!("Answers in {} wait for no other region; those elsewhere wait for it.", plan.primary)
        } else {
            "Every answer waits for another region.".to_owned()
        };
        notes.push(format!("{answers} A region that is cut off from the majority refuses calls."));
    }
    let balancing = &plan.deployment.load_balancing;
    if (balancing.external.is_some() || balancing.internal.is_some()) && plan.args.trusted_proxies.is_empty()
    {
        notes.push(
            "Network rules and the audit trail see the load balancer's address, not the caller's, unless Terraform \
             creates it in subnets of its own or you give its network as --trusted-proxy."
                .into(),
        );
    }
    notes
}

fn steps(plan: &Plan<'_>) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut step =
        |what: &str, command: &str| steps.push(Step { what: what.into(), command: command.into() });
    step(
        &format!(
            "Make one join secret, and put it on every host as {JOIN_SECRET}, for the user only1mcp alone."
        ),
        "only1mcp pki secret",
    );
    if plan.args.aws_kms {
        let alias = format!("aws kms create-alias --alias-name alias/{} --target-key-id KEY", plan.args.name);
        step("In each region, name a KMS key that its hosts may use.", &alias);
    } else if plan.args.vault.is_some() {
        let what = format!(
            "Create the key, and have Vault Agent keep a token in {} on each host.",
            crate::files::VAULT_TOKEN
        );
        step(&what, &format!("vault write -f transit/keys/{}", plan.args.name));
    } else if plan.args.pkcs11.is_some() {
        let what =
            format!("Put the token's PIN into {} on each host, and create the key.", crate::files::PIN_FILE);
        step(&what, "only1mcp keys init --config nodes/NODE.yaml --if-missing");
    } else {
        let init = format!("only1mcp keys init --file {KEY_FILE} --if-missing");
        step("On each host, as that user, make its key file.", &init);
    }
    let first = plan.nodes.first().map_or("", |node| &node.name);
    step(
        &format!(
            "Enter each host in DNS as NODE.{}, give it nodes/NODE.yaml as /etc/only1mcp/node.yaml, and start it. \
             When all run, {first} forms the cluster and writes {ADMINISTRATOR_KEY}.",
            plan.args.domain
        ),
        "systemctl enable --now only1mcp",
    );
    if plan.is_far() {
        let set =
            format!("only1mcp ctl cluster settings set --preset regions --leader-region {}", plan.primary);
        step("Keep the leader in the primary region, and allow for the distance.", &set);
    }
    if plan.deployment.storage.is_some() {
        step(
            "Set the variables that archive.yaml names, and apply it.",
            "only1mcp ctl apply --tenant system -f archive.yaml",
        );
    }
    steps
}

/// Writes a label and its text, with a hanging indent.
fn paragraph(out: &mut Formatter<'_>, head: &str, text: &str) -> fmt::Result {
    let mut line = head.to_owned();
    for word in text.split(' ') {
        if line.chars().count() + word.chars().count() > COLUMNS {
            writeln!(out, "{}", line.trim_end())?;
            line = " ".repeat(head.chars().count());
        }
        line.extend([word, " "]);
    }
    writeln!(out, "{}", line.trim_end())
}
