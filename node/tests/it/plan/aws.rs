//! What the maintenance in `operations/cluster-planning.md` does to planned nodes whose keys are in KMS. `terraform.rs` runs its commands.

use only1mcp_keys_test_support::moto::{Moto, REGION};
use serde_json::Value;

use super::Planned;
use super::site::Site;
use crate::cluster::eventually;
use crate::runbooks::documented;

const TOPOLOGY: &str = "
high_availability:
  topology:
    regions:
      - {name: eu-central-1, primary: true, availability_zones: [a: {nodes: 1}, b: {nodes: 1}, c: {nodes: 1}]}
";

async fn form(moto: &Moto) -> Site {
    let command =
        documented("operations/cluster-planning.md", "Deploy on AWS with Terraform", "only1mcp plan")
            .join(" ");
    let flags = command.replace("plan -f ha-deployment.yaml", "--domain test").replace(" --dir plan", "");
    let plan = Planned::new(TOPOLOGY, &Vec::from_iter(flags.split(' '))).unwrap();
    let variables: Value = serde_json::from_str(&plan.read("aws/terraform.tfvars.json")).unwrap();
    for (name, node) in variables["nodes"][REGION].as_object().unwrap() {
        let text = node["configuration"].as_str().unwrap();
        assert!(text.contains("aws_kms:"), "{text}");
        let local = format!("aws_kms:\n    endpoint: http://127.0.0.1:{}", moto.port);
        plan.write(&format!("nodes/{name}.yaml"), &text.replace("aws_kms:", &local));
    }
    let alias = moto.client(REGION).create_alias().alias_name("alias/only1mcp");
    // moto creates the alias, but answers with a body that the client rejects.
    drop(alias.target_key_id(moto.key(REGION).await).send().await);
    moto.client(REGION).describe_key().key_id("alias/only1mcp").send().await.unwrap();
    Site::form(plan, 13_300).await
}

async fn voter_id(site: &Site, name: &str) -> u64 {
    let status: Value =
        serde_json::from_str(&site.run("ctl cluster status --output json").await.unwrap()).unwrap();
    let mut members = status["members"].as_array().unwrap().iter();
    members.find(|member| member["name"] == name && member["role"] == "voter").unwrap()["id"]
        .as_u64()
        .unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_with_kms_survives_a_new_instance_and_a_new_volume() {
    let moto = Moto::start().await;
    let mut site = Box::pin(form(&moto)).await;
    let create = "ctl principal create ann --display-name Annabel --tenant system";
    eventually("names can be stored", async || site.run(create).await.is_ok()).await;
    let name = site.names[1].clone();
    let show = format!("ctl principal show ann --tenant system --endpoint {}", site.endpoint(&name));
    let (data, volume) = (site.plan.path(&format!("{name}/data")), site.plan.path("volume"));
    let original = voter_id(&site, &name).await;
    for keeps_volume in [true, false] {
        site.kill(std::slice::from_ref(&name)).await;
        std::fs::rename(&data, &volume).unwrap();
        std::fs::remove_dir_all(site.plan.path(&name)).unwrap();
        site.install(&name).await;
        if keeps_volume {
            std::fs::rename(&volume, &data).unwrap();
        }
        site.serve(&name);
        site.wait_for_members(&site.plan.voters()).await;
        assert_eq!(voter_id(&site, &name).await == original, keeps_volume);
        eventually("it reads names", async || {
            site.run(&show).await.is_ok_and(|text| text.contains("Annabel"))
        })
        .await;
    }
    site.run("ctl audit verify").await.unwrap();
}
