# As it stands: a cluster of one node, which only this host reaches. To start it:
#
#   only1mcp pki secret | sudo install -m 600 -o only1mcp /dev/stdin /etc/only1mcp/join.secret
#   sudo -u only1mcp only1mcp keys init --file /var/lib/only1mcp-keys/node.keys
#   sudo systemctl enable --now only1mcp
#
# For a cluster of several, before the first start: give each node a name of its own and its host's address in place of
# 127.0.0.1, and give all of them the same list of peers and the same join secret.
name: node-1
data_dir: /var/lib/only1mcp/data
peer:  { listen: '127.0.0.1:7401' }
admin: { listen: '127.0.0.1:7402' }
http:  { listen: '127.0.0.1:7400' }
# The web console is at https://127.0.0.1:7402/console/. To serve it to everyone who reaches the HTTP port:
# console: { port: http }
keys:  { file: /var/lib/only1mcp-keys/node.keys }
cluster:
  peers: ['127.0.0.1:7401']
  secret_file: /etc/only1mcp/join.secret
  certificate_dir: /run/only1mcp/pki
  administrator_key_file: /var/lib/only1mcp-keys/administrator.key
