//! A real Vault in development mode, with KV version 2 at `secret/`, transit at `transit/` and AppRole logins.
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use only1mcp_test_support::peers::{peer, repository};
use serde_json::{Value, json};

pub const ROOT_TOKEN: &str = "sample-root-token";

/// Killed when dropped.
pub struct Vault {
    pub address: String,
    child: Child,
    unseal_key: String,
    home: tempfile::TempDir,
}

impl Vault {
    pub fn start() -> Self {
        // Another test may take the port first.
        let vault = (0..5).find_map(|_| Self::launch()).expect("Vault does not start");
        vault.root("POST", "sys/mounts/transit", json!({"type": "transit"}));
        vault.root("POST", "sys/auth/approle", json!({"type": "approle"}));
        vault
    }

    fn launch() -> Option<Self> {
        let home = tempfile::tempdir().unwrap();
        let (listen, log) =
            (TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap(), home.path().join("log"));
        let child = Command::new(peer("vault"))
            .args(["server", "-dev", "-dev-no-store-token", "-dev-root-token-id", ROOT_TOKEN])
            .arg(format!("-dev-listen-address={listen}"))
            .env("HOME", home.path())
            .env("AWS_EC2_METADATA_DISABLED", "true")
            // Otherwise one of its libraries starts a D-Bus daemon.
            .env("DBUS_SESSION_BUS_ADDRESS", "disabled:")
            .stdout(std::fs::File::create(&log).unwrap())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut vault = Self { address: format!("http://{listen}"), child, unseal_key: String::new(), home };
        for _ in 0..1_200 {
            let printed = std::fs::read_to_string(&log).unwrap();
            if let Some((key, _)) =
                printed.split_once("Unseal Key: ").and_then(|(_, rest)| rest.split_once('\n'))
            {
                key.clone_into(&mut vault.unseal_key);
                return Some(vault);
            }
            if vault.child.try_wait().unwrap().is_some() {
                break;
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        None
    }

    /// Sends a request with the root token. It must succeed.
    pub fn root(&self, method: &str, path: &str, body: Value) -> Value {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let mut stream = TcpStream::connect(self.address.trim_start_matches("http://")).unwrap();
        let headers =
            format!("Host: localhost\r\nX-Vault-Token: {ROOT_TOKEN}\r\nContent-Length: {}", body.len());
        write!(stream, "{method} /v1/{path} HTTP/1.0\r\n{headers}\r\n\r\n{body}").unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.0 2"), "{method} {path}: {response}");
        serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap_or_default()
    }

    /// Creates a policy, and returns a token that has it.
    pub fn token(&self, name: &str, policy: &str) -> String {
        self.root("PUT", &format!("sys/policies/acl/{name}"), json!({"policy": policy}));
        let made = self.root("POST", "auth/token/create", json!({"policies": [name]}));
        made["auth"]["client_token"].as_str().unwrap().to_owned()
    }

    /// Creates a policy and a role that has it. Returns the role id and a secret id.
    pub fn approle(&self, name: &str, policy: &str) -> (String, String) {
        self.root("PUT", &format!("sys/policies/acl/{name}"), json!({"policy": policy}));
        let role = format!("auth/approle/role/{name}");
        self.root("POST", &role, json!({"token_policies": [name], "role_id": name}));
        let secret = self.root("POST", &format!("{role}/secret-id"), json!({}));
        (name.to_owned(), secret["data"]["secret_id"].as_str().unwrap().to_owned())
    }

    /// Creates the keys and the policy of the manual. Returns a section `keys:` that uses them.
    pub fn keys_section(&self) -> Value {
        let page = std::fs::read_to_string(repository().join("deploy/manual/security/encryption-at-rest.md"))
            .unwrap();
        let policy = page.split_once("```hcl").unwrap().1.split_once("```").unwrap().0;
        for key in ["only1mcp", "only1mcp-tenant-acme"] {
            self.root("POST", &format!("transit/keys/{key}"), json!({}));
        }
        let ((role_id, secret_id), file) =
            (self.approle("only1mcp", policy), self.home.path().join("secret-id"));
        std::fs::write(&file, secret_id + "\n").unwrap();
        let auth = json!({"approle": {"role_id": role_id, "secret_id_file": file}});
        json!({"vault": {"address": self.address, "key": "only1mcp", "auth": auth}})
    }

    pub fn transit_keys(&self) -> Vec<String> {
        serde_json::from_value(self.root("LIST", "transit/keys", Value::Null)["data"]["keys"].take()).unwrap()
    }

    pub fn seal(&self) {
        self.root("PUT", "sys/seal", Value::Null);
    }

    pub fn unseal(&self) {
        self.root("PUT", "sys/unseal", json!({"key": self.unseal_key}));
    }
}

impl Drop for Vault {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
