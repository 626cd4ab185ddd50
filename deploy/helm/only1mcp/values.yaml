# Every value of the chart, with its default. RELEASE stands for the release's name; pods are RELEASE-0, RELEASE-1, ...
# The steps are in deploy/manual/operations/kubernetes.md.

image:
  repository: only1mcp        # where you pushed the image of `cargo xtask dist`
  tag: ''                     # default: the chart's appVersion
  digest: ''                  # sha256:...; overrides the tag
  pullPolicy: IfNotPresent
  pullSecrets: []             # names
# Any image with `install`. Only pods that take a key file from a Secret use it, to make their private copy.
copyImage: busybox:1.37

replicas: 5
voters: 5                     # pods from this ordinal on are learners
clusterName: only1mcp         # read when the cluster forms
timing: near                  # or regions; read when the cluster forms
region: ''                    # default: the pod's label topology.kubernetes.io/region
zones: []                     # pods run only in these, and voters must be spread evenly over them
peers: []                     # HOST:PORT of all nodes, where other releases take part; default: this release's pods
peerDomain: ''                # pod N advertises RELEASE-N.PEERDOMAIN; default: the headless service's domain
clusterDomain: cluster.local
listenAddress: 0.0.0.0        # '[::]' where pods have IPv6
readmit: []                   # ids of removed nodes whose names may come back

tls:
  # joinSecret:  nodes derive their CA from `secret` in the Secret RELEASE-join
  # secret:      the Secret RELEASE-tls has ca.pem, and POD.pem and POD-key.pem for each pod, made by `only1mcp pki`
  # certManager: a Certificate for each pod
  source: joinSecret
  secretName: ''              # overrides RELEASE-join or RELEASE-tls
  issuerRef: {}               # an issuer of cert-manager dedicated to this cluster; default: the chart creates one
  hosts: []                   # more DNS names for the nodes' certificates
# Tenants' own domains: { name, issuerRef } for cert-manager, or { name, secretName } of a Secret of type TLS.
# DOMAIN.pem and DOMAIN-key.pem in the Secret RELEASE-domains are served too, and need no restart.
domains: []

keys:
  awsKms: {}                  # as keys.aws_kms of node.yaml; without a key service each pod has a key file, on its own volume
  vault: {}                   # or as keys.vault; auth.kubernetes uses the pod's service account
  pkcs11: {}                  # or as keys.pkcs11, with the library and the PIN in extraVolumes
  previous: {}                # during a change of providers, the former section `keys:` of node.yaml
  storage: { size: 1Gi, className: '' }
  recoveryPublicKey: ''       # PEM, of `only1mcp keys recovery-init`
  tenantsSecret: ''           # a Secret whose `keys` is the key file for tenants whose data stays in this region
storage: { size: 100Gi, className: '' }

serviceAccount:
  awsRoleArn: ''              # the role that nodes assume with their service account's token
  annotations: {}
rbac:
  create: true                # lets nodes write the Secret RELEASE-administrator; not needed once the cluster is formed
  protectKey: false           # an admission policy keeps the key in that Secret from being overwritten; needs cluster-wide rights

apply:                        # records that the cluster follows, with `key` of the Secret RELEASE-apply
  files: {}                   # file name: its text, or its content as values
  configMap: ''               # or a ConfigMap of your own
  tenant: ''
  prune: false
  variables: []               # those of env and envFrom that the files may use

backup:                       # a CronJob, with `key` of the Secret RELEASE-backup
  enabled: false
  intervalMinutes: 0          # 1 to 1440: no CronJob; the nodes take, verify and prune backups, with their own env and role
  schedule: '17 * * * *'      # UTC
  deadlineSeconds: 3000
  bucket: ''                  # s3://BUCKET/PREFIX
  claim: ''                   # or a PersistentVolumeClaim of your own
  awsKms: {}                  # the key that encrypts backups; without it the key file `keys` of the Secret RELEASE-backup
  vault: {}                   # or as keys.vault; the CronJob then mounts extraVolumes too
  pkcs11: {}                  # or as keys.pkcs11, likewise
  keyTableClaim: ''           # another claim, for the table of personal keys; needs keys.recoveryPublicKey
  keyTableObject: ''          # or s3://BUCKET/KEY, with intervalMinutes
  serviceAccount: { awsRoleArn: '', annotations: {} }
  env: []                     # AWS_REGION, for a bucket
  envFrom: []
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 2Gi }

maintenance:                  # STOPS ALL PODS, and runs `only1mcp ARGS` as a Job on the volumes of one
  args: []
  ordinal: 0

serviceMonitor:               # for the Prometheus Operator, with `key` of the Secret RELEASE-metrics
  enabled: false
  interval: 30s
  labels: {}

console:                      # the web console
  port: ''                    # http: for everyone who reaches the service; admin; or none. Default: admin
  url: ''                     # https://HOST at which browsers reach it, for single sign-on on the admin port

service:                      # for MCP clients
  type: ClusterIP
  port: 7400
  annotations: {}
peerService:
  annotations: {}

trustedProxies:               # CIDRs of the proxies that may name a client's address; any host in them can claim any
  http: { proxyProtocol: [], xForwardedFor: [] }
  admin: { proxyProtocol: [], xForwardedFor: [] }

networkPolicy:                # lists are as `from` and `egress` of a NetworkPolicy
  enabled: true
  httpFrom: []                # empty: all sources
  adminFrom: []               # in addition to nodes and backups
  peers: []                   # where the nodes of other releases are
  eksPodIdentity: false       # allows egress to the EKS Pod Identity Agent
  egress:                     # in addition to DNS and nodes: upstreams, identity providers, sinks, KMS, Kubernetes' API
    - to: [{ podSelector: {} }]
    - ports: [{ port: 443 }, { port: 6443 }]

antiAffinity: required        # one pod on a machine; or preferred
partition: 0                  # pods below this ordinal are not upgraded
minReadySeconds: 10           # how long a pod is ready before the next is upgraded
preStopSeconds: 5             # how long a pod keeps serving while it is removed from the services
shutdownSeconds: 30           # how long its calls may take to drain after that
resources:
  requests: { cpu: 500m, memory: 512Mi }
  limits: { cpu: 2000m, memory: 2Gi }
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # With Always, each start would make the key file group-readable, and a node rejects such a file.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
nodeSelector: {}
tolerations: []
priorityClassName: ''
podLabels: {}
podAnnotations: {}
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []

config:                       # more fields of node.yaml, for every pod
  log: { format: json }
