# Values that use every part of the chart, on AWS. Accounts, keys, buckets and domains are examples.
image: { repository: registry.example.com/only1mcp }
region: eu-central-1
zones: [eu-central-1a, eu-central-1b, eu-central-1c]
storage: { className: fast-ssd }
tls: { source: certManager }
domains:
  - { name: mcp.acme.example, issuerRef: { name: letsencrypt, kind: ClusterIssuer } }
keys:
  awsKms: { key_id: alias/only1mcp, region: eu-central-1 }
serviceAccount: { awsRoleArn: 'arn:aws:iam::111122223333:role/only1mcp-node' }
apply:
  files:
    tenants.yaml: |
      tenants:
        - { id: acme, name: Acme, custom_domain: mcp.acme.example }
backup:
  enabled: true
  bucket: s3://example-backups/only1mcp
  awsKms: { key_id: alias/only1mcp-backup, region: eu-central-1 }
  serviceAccount: { awsRoleArn: 'arn:aws:iam::111122223333:role/only1mcp-backup' }
  env: [{ name: AWS_REGION, value: eu-central-1 }]
serviceMonitor: { enabled: true }
service:
  type: LoadBalancer
  port: 443
  annotations: { service.beta.kubernetes.io/aws-load-balancer-proxy-protocol: '*' }
trustedProxies:
  http: { proxyProtocol: [10.0.96.0/26] }  # the load balancer's own subnets
rbac: { protectKey: true }
