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

impl NodeConfig {
    pub fn sandbox_layout(&self) -> Layout {
        let user_home = std::env::home_dir().and_then(|home| home.canonicalize().ok());
        let mut protected = self.private_paths();
        protected.extend(CREDENTIAL_VARIABLES.iter().filter_map(std::env::var_os).map(PathBuf::from));
        let usual = user_home.iter().map(|home| home.join(".aws")).chain([PathBuf::from(KUBERNETES_SECRETS)]);
        protected.extend(usual.filter(|path| path.exists()));
        Layout { protected, homes: self.sandbox_homes(), user_home }
    }

    /// Returns the paths in this configuration, except those of public certificates.
    fn private_paths(&self) -> Vec<PathBuf> {
        let socket = self.control_socket();
        let mut paths = vec![self.file.clone(), self.data_dir.clone(), control_secret_path(&socket), socket];
        let tls = [&self.peer.tls, &self.admin.tls].into_iter().chain(&self.http.tls);
        paths.extend(tls.map(|files| files.key.clone()));
        paths.extend(
            [&self.keys.file, &self.keys.tenants, &self.http.domains_dir].into_iter().flatten().cloned(),
        );
        paths.extend(self.traces.as_ref().and_then(|traces| traces.headers_file.clone()));
        paths.extend(self.join.as_ref().map(|join| join.token_file.clone()));
        paths.extend(self.apply.iter().flat_map(|apply| [apply.folder.clone(), apply.key_file.clone()]));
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
