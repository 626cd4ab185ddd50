//! The paths of a node that its sandboxed child processes must not reach.

use std::path::PathBuf;

use only1mcp_sandbox::Layout;

use super::{NodeConfig, control_secret_path};

/// Variables that name a file with the node's AWS credentials.
const CREDENTIAL_VARIABLES: [&str; 4] = [
    "AWS_CONFIG_FILE",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
    "AWS_SHARED_CREDENTIALS_FILE",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
];
/// Where Kubernetes mounts the token of the pod's service account.
const KUBERNETES_SECRETS: &str = "/var/run/secrets/kubernetes.io";

const SOFTHSM_SETTINGS: [&str; 3] =
    ["/etc/softhsm/softhsm2.conf", "/etc/softhsm2.conf", "/usr/local/etc/softhsm2.conf"];

/// Returns a settings file of SoftHSM, if it exists, and the directory in which it keeps its tokens.
/// Source: softhsm2.conf(5).
fn softhsm_paths(file: PathBuf) -> Vec<PathBuf> {
    let Ok(text) = std::fs::read_to_string(&file) else { return Vec::new() };
    let settings = text.lines().filter_map(|line| line.split('#').next()?.split_once('='));
    let tokens = settings.filter(|(name, _)| name.trim() == "directories.tokendir");
    tokens.map(|(_, path)| PathBuf::from(path.trim())).chain([file]).collect()
}

impl NodeConfig {
    pub fn sandbox_layout(&self) -> Layout {
        let user_home = std::env::home_dir().and_then(|home| home.canonicalize().ok());
        let mut protected = self.private_paths();
        protected.extend(CREDENTIAL_VARIABLES.iter().filter_map(std::env::var_os).map(PathBuf::from));
        let usual = user_home.iter().map(|home| home.join(".aws")).chain([PathBuf::from(KUBERNETES_SECRETS)]);
        protected.extend(usual.filter(|path| path.exists()));
        let previous = self.keys.read_previous().ok().flatten();
        if self.keys.pkcs11.is_some() || previous.is_some_and(|keys| keys.pkcs11.is_some()) {
            let own = user_home.iter().map(|home| home.join(".config/softhsm2/softhsm2.conf"));
            let named = std::env::var_os("SOFTHSM2_CONF").map(PathBuf::from);
            protected
                .extend(own.chain(named).chain(SOFTHSM_SETTINGS.map(PathBuf::from)).flat_map(softhsm_paths));
        }
        Layout { protected, homes: self.sandbox_homes(), user_home }
    }

    /// Returns the paths in this configuration, except those of public certificates.
    fn private_paths(&self) -> Vec<PathBuf> {
        let socket = self.control_socket();
        let mut paths = vec![self.file.clone(), self.data_dir.clone(), control_secret_path(&socket), socket];
        let tls = [&self.peer.tls, &self.admin.tls].into_iter().chain(&self.http.tls);
        paths.extend(tls.map(|files| files.key.clone()));
        paths.extend(self.keys.secret_files().into_iter().chain(self.http.domains_dir.clone()));
        paths.extend(self.traces.as_ref().and_then(|traces| traces.headers_file.clone()));
        paths.extend(self.outbound.iter().flat_map(|outbound| outbound.private_paths()));
        paths.extend(self.join.as_ref().map(|join| join.token_file.clone()));
        paths.extend(self.apply.iter().flat_map(|apply| [apply.folder.clone(), apply.key_file.clone()]));
        paths.extend(self.secrets.iter().flat_map(only1mcp_secrets::SecretsConfig::private_paths));
        paths.extend(self.backup.iter().flat_map(super::BackupConfig::private_paths));
        if let Some(mut cluster) = self.cluster.clone() {
            paths.extend(cluster.paths().map(std::mem::take));
        }
        paths
    }

    fn sandbox_homes(&self) -> PathBuf {
        let absolute = |path: &PathBuf| std::path::absolute(path).unwrap_or_else(|_| path.clone());
        self.sandbox_dir.as_ref().map(absolute).unwrap_or_else(|| {
            let data = absolute(&self.data_dir);
            let mut name = data.file_name().unwrap_or_default().to_owned();
            name.push("-sandbox");
            data.with_file_name(name)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn softhsm_tokens_are_found_through_its_settings() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("softhsm2.conf");
        assert!(softhsm_paths(file.clone()).is_empty());
        std::fs::write(&file, "#directories.tokendir = /old\ndirectories.tokendir = /srv/tokens/ # new\n")
            .unwrap();
        assert_eq!(softhsm_paths(file.clone()), [PathBuf::from("/srv/tokens"), file]);
    }

    #[test]
    fn every_secret_of_the_configuration_is_protected() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("node.yaml");
        let text = "
name: n
data_dir: /srv/node/data/
peer: { listen: '127.0.0.1:1', tls: { cert: public.pem, key: peer.key, ca: public.pem } }
admin: { listen: '127.0.0.1:2', tls: { cert: public.pem, key: admin.key } }
http: { listen: '127.0.0.1:3', tls: { cert: public.pem, key: http.key }, domains_dir: domains }
keys: { file: node.keys, tenants: tenant.keys }
join: { peers: [], token_file: token }
apply: { folder: records, key_file: apply.key }
traces: { url: x, headers_file: headers }
cluster: { peers: [], secret_file: join.secret, certificate_dir: pki, administrator_key_file: root.key }
control_socket: control.sock
";
        std::fs::write(&path, text).unwrap();
        let layout = NodeConfig::read(&path).unwrap().sandbox_layout();
        let names = "node.yaml /srv/node/data peer.key admin.key http.key domains node.keys tenant.keys token records \
                     apply.key headers join.secret pki root.key control.sock control.sock.secret";
        for name in names.split(' ') {
            assert!(layout.protected.contains(&directory.path().join(name)), "{name}");
        }
        assert!(!layout.protected.contains(&directory.path().join("public.pem")));
        assert_eq!(layout.homes, PathBuf::from("/srv/node/data-sandbox"));
    }
}
