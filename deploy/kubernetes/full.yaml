# The chart with ../helm/examples/full.yaml. Written by render.sh.
---
# Source: only1mcp/templates/networkpolicy.yaml
# Allowed ingress and egress of the release's pods. Other traffic is dropped.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "only1mcp"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: only1mcp
      app.kubernetes.io/name: only1mcp
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 7400 }]
    - ports: [{ port: 7401 }]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: node
              app.kubernetes.io/instance: only1mcp
              app.kubernetes.io/name: only1mcp
    - ports: [{ port: 7402 }]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/instance: only1mcp
              app.kubernetes.io/name: only1mcp
  egress:
    - ports: [{ port: 53, protocol: UDP }, { port: 53, protocol: TCP }]
    - ports: [{ port: 7401 }, { port: 7402 }]
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: node
              app.kubernetes.io/instance: only1mcp
              app.kubernetes.io/name: only1mcp
    - to:
      - podSelector: {}
    - ports:
      - port: 443
      - port: 6443

---
# Source: only1mcp/templates/statefulset.yaml
# Machines are drained one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "only1mcp"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: only1mcp
      app.kubernetes.io/instance: "only1mcp"
      app.kubernetes.io/component: node

---
# Source: only1mcp/templates/access.yaml
# The nodes' identity in Kubernetes and AWS.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "only1mcp"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
automountServiceAccountToken: false
---
# Source: only1mcp/templates/backup.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "only1mcp-backup"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
automountServiceAccountToken: false
---
# Source: only1mcp/templates/access.yaml
# The node that forms the cluster writes `key` and `ca.pem` here. It has no data, so that upgrades leave those alone.
apiVersion: v1
kind: Secret
metadata:
  name: "only1mcp-administrator"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
  annotations:
    helm.sh/resource-policy: keep
type: Opaque
---
# Source: only1mcp/templates/configmaps.yaml
# One configuration per pod, selected by pod name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "only1mcp-config"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
data:
  only1mcp-0.yaml: |
    admin:
      advertise: only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
      tls:
        cert: /etc/only1mcp/tls/only1mcp-0.pem
        key: /etc/only1mcp/tls/only1mcp-0-key.pem
    apply:
      folder: /etc/only1mcp/records
      key_file: /etc/only1mcp/apply/key
      prune: false
      tenant: ""
      variables: []
    cluster:
      administrator_key_secret: only1mcp-administrator
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      service_account_dir: /etc/only1mcp/kubernetes
      voter: true
    control_socket: /run/only1mcp/control.sock
    data_dir: /var/lib/only1mcp/data
    form:
      cluster_name: only1mcp
    http:
      advertise: only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7400
      domains_dir: /etc/only1mcp/domains
      listen: 0.0.0.0:7400
      tls:
        cert: /etc/only1mcp/tls/only1mcp-0.pem
        key: /etc/only1mcp/tls/only1mcp-0-key.pem
      trusted_proxies:
        proxy_protocol:
        - 10.0.96.0/26
        x_forwarded_for: []
    keys:
      aws_kms:
        key_id: alias/only1mcp
        region: eu-central-1
      cluster: only1mcp
    log:
      format: json
    name: only1mcp-0
    peer:
      advertise: only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
      tls:
        ca: /etc/only1mcp/tls/ca.pem
        cert: /etc/only1mcp/tls/only1mcp-0.pem
        key: /etc/only1mcp/tls/only1mcp-0-key.pem
    region: eu-central-1
    shutdown_ms: 30000
  only1mcp-1.yaml: |
    admin:
      advertise: only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
      tls:
        cert: /etc/only1mcp/tls/only1mcp-1.pem
        key: /etc/only1mcp/tls/only1mcp-1-key.pem
    apply:
      folder: /etc/only1mcp/records
      key_file: /etc/only1mcp/apply/key
      prune: false
      tenant: ""
      variables: []
    cluster:
      administrator_key_secret: only1mcp-administrator
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      service_account_dir: /etc/only1mcp/kubernetes
      voter: true
    control_socket: /run/only1mcp/control.sock
    data_dir: /var/lib/only1mcp/data
    form:
      cluster_name: only1mcp
    http:
      advertise: only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7400
      domains_dir: /etc/only1mcp/domains
      listen: 0.0.0.0:7400
      tls:
        cert: /etc/only1mcp/tls/only1mcp-1.pem
        key: /etc/only1mcp/tls/only1mcp-1-key.pem
      trusted_proxies:
        proxy_protocol:
        - 10.0.96.0/26
        x_forwarded_for: []
    keys:
      aws_kms:
        key_id: alias/only1mcp
        region: eu-central-1
      cluster: only1mcp
    log:
      format: json
    name: only1mcp-1
    peer:
      advertise: only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
      tls:
        ca: /etc/only1mcp/tls/ca.pem
        cert: /etc/only1mcp/tls/only1mcp-1.pem
        key: /etc/only1mcp/tls/only1mcp-1-key.pem
    region: eu-central-1
    shutdown_ms: 30000
  only1mcp-2.yaml: |
    admin:
      advertise: only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
      tls:
        cert: /etc/only1mcp/tls/only1mcp-2.pem
        key: /etc/only1mcp/tls/only1mcp-2-key.pem
    apply:
      folder: /etc/only1mcp/records
      key_file: /etc/only1mcp/apply/key
      prune: false
      tenant: ""
      variables: []
    cluster:
      administrator_key_secret: only1mcp-administrator
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      service_account_dir: /etc/only1mcp/kubernetes
      voter: true
    control_socket: /run/only1mcp/control.sock
    data_dir: /var/lib/only1mcp/data
    form:
      cluster_name: only1mcp
    http:
      advertise: only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7400
      domains_dir: /etc/only1mcp/domains
      listen: 0.0.0.0:7400
      tls:
        cert: /etc/only1mcp/tls/only1mcp-2.pem
        key: /etc/only1mcp/tls/only1mcp-2-key.pem
      trusted_proxies:
        proxy_protocol:
        - 10.0.96.0/26
        x_forwarded_for: []
    keys:
      aws_kms:
        key_id: alias/only1mcp
        region: eu-central-1
      cluster: only1mcp
    log:
      format: json
    name: only1mcp-2
    peer:
      advertise: only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
      tls:
        ca: /etc/only1mcp/tls/ca.pem
        cert: /etc/only1mcp/tls/only1mcp-2.pem
        key: /etc/only1mcp/tls/only1mcp-2-key.pem
    region: eu-central-1
    shutdown_ms: 30000
  only1mcp-3.yaml: |
    admin:
      advertise: only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
      tls:
        cert: /etc/only1mcp/tls/only1mcp-3.pem
        key: /etc/only1mcp/tls/only1mcp-3-key.pem
    apply:
      folder: /etc/only1mcp/records
      key_file: /etc/only1mcp/apply/key
      prune: false
      tenant: ""
      variables: []
    cluster:
      administrator_key_secret: only1mcp-administrator
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      service_account_dir: /etc/only1mcp/kubernetes
      voter: true
    control_socket: /run/only1mcp/control.sock
    data_dir: /var/lib/only1mcp/data
    form:
      cluster_name: only1mcp
    http:
      advertise: only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7400
      domains_dir: /etc/only1mcp/domains
      listen: 0.0.0.0:7400
      tls:
        cert: /etc/only1mcp/tls/only1mcp-3.pem
        key: /etc/only1mcp/tls/only1mcp-3-key.pem
      trusted_proxies:
        proxy_protocol:
        - 10.0.96.0/26
        x_forwarded_for: []
    keys:
      aws_kms:
        key_id: alias/only1mcp
        region: eu-central-1
      cluster: only1mcp
    log:
      format: json
    name: only1mcp-3
    peer:
      advertise: only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
      tls:
        ca: /etc/only1mcp/tls/ca.pem
        cert: /etc/only1mcp/tls/only1mcp-3.pem
        key: /etc/only1mcp/tls/only1mcp-3-key.pem
    region: eu-central-1
    shutdown_ms: 30000
  only1mcp-4.yaml: |
    admin:
      advertise: only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
      tls:
        cert: /etc/only1mcp/tls/only1mcp-4.pem
        key: /etc/only1mcp/tls/only1mcp-4-key.pem
    apply:
      folder: /etc/only1mcp/records
      key_file: /etc/only1mcp/apply/key
      prune: false
      tenant: ""
      variables: []
    cluster:
      administrator_key_secret: only1mcp-administrator
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      service_account_dir: /etc/only1mcp/kubernetes
      voter: true
    control_socket: /run/only1mcp/control.sock
    data_dir: /var/lib/only1mcp/data
    form:
      cluster_name: only1mcp
    http:
      advertise: only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7400
      domains_dir: /etc/only1mcp/domains
      listen: 0.0.0.0:7400
      tls:
        cert: /etc/only1mcp/tls/only1mcp-4.pem
        key: /etc/only1mcp/tls/only1mcp-4-key.pem
      trusted_proxies:
        proxy_protocol:
        - 10.0.96.0/26
        x_forwarded_for: []
    keys:
      aws_kms:
        key_id: alias/only1mcp
        region: eu-central-1
      cluster: only1mcp
    log:
      format: json
    name: only1mcp-4
    peer:
      advertise: only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
      tls:
        ca: /etc/only1mcp/tls/ca.pem
        cert: /etc/only1mcp/tls/only1mcp-4.pem
        key: /etc/only1mcp/tls/only1mcp-4-key.pem
    region: eu-central-1
    shutdown_ms: 30000
  backup-keys.yaml: |
    keys: { aws_kms: {"key_id":"alias/only1mcp-backup","region":"eu-central-1"} }
---
# Source: only1mcp/templates/configmaps.yaml
# Records that the leader follows. A change restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "only1mcp-records"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
data:
  "tenants.yaml": "tenants:\n  - { id: acme, name: Acme, custom_domain: mcp.acme.example }\n"

---
# Source: only1mcp/templates/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "only1mcp"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
rules:
  - { apiGroups: [''], resources: [secrets], resourceNames: [only1mcp-administrator], verbs: [patch] }
---
# Source: only1mcp/templates/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "only1mcp"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "only1mcp" }
subjects:
  - { kind: ServiceAccount, name: "only1mcp", namespace: "only1mcp" }

---
# Source: only1mcp/templates/services.yaml
# A DNS name for each pod, even before it is ready: nodes become ready by finding each other.
apiVersion: v1
kind: Service
metadata:
  name: "only1mcp-peers"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
    app.kubernetes.io/component: node
  ports:
    - { name: https, port: 7400, targetPort: https }
    - { name: peer, port: 7401, targetPort: peer }
    - { name: admin, port: 7402, targetPort: admin }
---
# Source: only1mcp/templates/services.yaml
# For MCP clients. Any node serves any MCP session.
apiVersion: v1
kind: Service
metadata:
  name: "only1mcp"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
  annotations:
    service.beta.kubernetes.io/aws-load-balancer-proxy-protocol: '*'
spec:
  type: LoadBalancer
  # Keeps the caller's address, which roles and the audit trail use.
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
    app.kubernetes.io/component: node
  ports:
    - { name: https, port: 443, targetPort: https }
---
# Source: only1mcp/templates/services.yaml
# For operators and backups. Separate, so that the client load balancer does not expose it.
apiVersion: v1
kind: Service
metadata:
  name: "only1mcp-admin"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  selector:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
    app.kubernetes.io/component: node
  ports:
    - { name: admin, port: 7402, targetPort: admin }

---
# Source: only1mcp/templates/statefulset.yaml
# The nodes. They start together, because none is ready until all have found each other.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "only1mcp"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  serviceName: only1mcp-peers
  replicas: 5
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { partition: 0 }
  selector:
    matchLabels:
      app.kubernetes.io/name: only1mcp
      app.kubernetes.io/instance: "only1mcp"
      app.kubernetes.io/component: node
  template:
    metadata:
      labels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: only1mcp
        app.kubernetes.io/name: only1mcp
      annotations:
        checksum/config: 1cfa1901af5402fe2ca443d127ce17a7257d7b86983388e5c1d2ca642a67beb3
    spec:
      serviceAccountName: "only1mcp"
      terminationGracePeriodSeconds: 50
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - { key: topology.kubernetes.io/zone, operator: In, values: ["eu-central-1a","eu-central-1b","eu-central-1c"] }
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: only1mcp
                  app.kubernetes.io/instance: "only1mcp"
                  app.kubernetes.io/component: node
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: only1mcp
              app.kubernetes.io/instance: "only1mcp"
              app.kubernetes.io/component: node
        # Voters are spread separately: evenly spread pods may still have their majority in one zone.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchExpressions:
              - key: statefulset.kubernetes.io/pod-name
                operator: In
                values:
                  - only1mcp-0
                  - only1mcp-1
                  - only1mcp-2
                  - only1mcp-3
                  - only1mcp-4
      containers:
        - name: only1mcp
          image: "registry.example.com/only1mcp:0.37.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          args: [serve]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ONLY1MCP_CONFIG, value: /etc/only1mcp/config/$(POD_NAME).yaml }
            - name: ONLY1MCP_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: AWS_EC2_METADATA_DISABLED, value: 'true' }
            - { name: AWS_ROLE_ARN, value: "arn:aws:iam::111122223333:role/only1mcp-node" }
            - { name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /etc/only1mcp/aws/token }
          ports:
            - { name: https, containerPort: 7400 }
            - { name: peer, containerPort: 7401 }
            - { name: admin, containerPort: 7402 }
          # A node is live without a quorum, its keys or a cluster: a restart would not help.
          startupProbe:
            httpGet: { path: /health/live, port: https, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /health/live, port: https, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Three failures outlast an election, during which calls wait and are then served.
          readinessProbe:
            httpGet: { path: /health/ready, port: https, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          lifecycle:
            preStop: { sleep: { seconds: 5 } }
          resources:
            limits:
              cpu: 2000m
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 512Mi
          volumeMounts:
            - { name: config, mountPath: /etc/only1mcp/config, readOnly: true }
            - { name: run, mountPath: /run/only1mcp }
            - { name: tmp, mountPath: /tmp }
            - { name: aws, mountPath: /etc/only1mcp/aws, readOnly: true }
            - { name: data, mountPath: /var/lib/only1mcp }
            - { name: tls, mountPath: /etc/only1mcp/tls, readOnly: true }
            - { name: domains, mountPath: /etc/only1mcp/domains, readOnly: true }
            - { name: kubernetes, mountPath: /etc/only1mcp/kubernetes, readOnly: true }
            - { name: records, mountPath: /etc/only1mcp/records, readOnly: true }
            - { name: apply, mountPath: /etc/only1mcp/apply, readOnly: true }
      volumes:
        - { name: config, configMap: { name: only1mcp-config } }
        - { name: run, emptyDir: { medium: Memory, sizeLimit: 16Mi } }
        - { name: tmp, emptyDir: {} }
        - name: aws
          projected:
            sources:
              - serviceAccountToken: { path: token, audience: sts.amazonaws.com, expirationSeconds: 3600 }
        - name: tls
          projected:
            defaultMode: 288
            sources:
              - secret:
                  name: only1mcp-0-tls
                  items:
                    - { key: tls.crt, path: only1mcp-0.pem }
                    - { key: tls.key, path: only1mcp-0-key.pem }
                    - { key: ca.crt, path: ca.pem }
              - secret:
                  name: only1mcp-1-tls
                  items:
                    - { key: tls.crt, path: only1mcp-1.pem }
                    - { key: tls.key, path: only1mcp-1-key.pem }
              - secret:
                  name: only1mcp-2-tls
                  items:
                    - { key: tls.crt, path: only1mcp-2.pem }
                    - { key: tls.key, path: only1mcp-2-key.pem }
              - secret:
                  name: only1mcp-3-tls
                  items:
                    - { key: tls.crt, path: only1mcp-3.pem }
                    - { key: tls.key, path: only1mcp-3-key.pem }
              - secret:
                  name: only1mcp-4-tls
                  items:
                    - { key: tls.crt, path: only1mcp-4.pem }
                    - { key: tls.key, path: only1mcp-4-key.pem }
        # Optional: a tenant certificate that is not issued yet must not block startup.
        - name: domains
          projected:
            defaultMode: 288
            sources:
              - secret: { name: only1mcp-domains, optional: true }
              - secret:
                  name: only1mcp-domain-mcp.acme.example
                  optional: true
                  items:
                    - { key: tls.crt, path: mcp.acme.example.pem }
                    - { key: tls.key, path: mcp.acme.example-key.pem }
        - name: kubernetes
          projected:
            defaultMode: 288
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 3600 }
              - configMap: { name: kube-root-ca.crt }
              - downwardAPI: { items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }] }
        # Optional: the key can be created only once the cluster is running.
        - { name: apply, secret: { secretName: only1mcp-apply, optional: true, defaultMode: 288 } }
        - name: records
          configMap: { name: only1mcp-records, optional: true }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: "fast-ssd"
        resources: { requests: { storage: 100Gi } }
---
# Source: only1mcp/templates/backup.yaml
apiVersion: batch/v1
kind: CronJob
metadata:
  name: "only1mcp-backup"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  schedule: "17 * * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  suspend: false
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3000
      template:
        metadata:
          labels:
            app.kubernetes.io/name: only1mcp
            app.kubernetes.io/instance: "only1mcp"
            app.kubernetes.io/component: backup
        spec:
          restartPolicy: Never
          serviceAccountName: only1mcp-backup
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 65532
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              args:
                - ctl
                - backup
                - create
                - --key-file=/etc/only1mcp/backup/key
                - --keys=/etc/only1mcp/config/backup-keys.yaml
                - "--to=s3://example-backups/only1mcp"
              image: "registry.example.com/only1mcp:0.37.0"
              imagePullPolicy: IfNotPresent
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              terminationMessagePolicy: FallbackToLogsOnError
              env:
                - { name: ONLY1MCP_ENDPOINT, value: 'https://only1mcp-admin.only1mcp.svc:7402' }
                - { name: ONLY1MCP_CA, value: /etc/only1mcp/authority/ca.pem }
                - { name: AWS_EC2_METADATA_DISABLED, value: 'true' }
                - { name: AWS_ROLE_ARN, value: "arn:aws:iam::111122223333:role/only1mcp-backup" }
                - { name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /etc/only1mcp/aws/token }
                - name: AWS_REGION
                  value: eu-central-1
              resources:
                limits:
                  memory: 2Gi
                requests:
                  cpu: 100m
                  memory: 256Mi
              volumeMounts:
                - { name: authority, mountPath: /etc/only1mcp/authority, readOnly: true }
                - { name: config, mountPath: /etc/only1mcp/config, readOnly: true }
                - { name: run, mountPath: /run/only1mcp }
                - { name: tmp, mountPath: /tmp }
                - { name: aws, mountPath: /etc/only1mcp/aws, readOnly: true }
                - { name: backup, mountPath: /etc/only1mcp/backup, readOnly: true }
          volumes:
            - { name: config, configMap: { name: only1mcp-config } }
            - name: authority
              secret: { secretName: only1mcp-0-tls, items: [{ key: ca.crt, path: ca.pem }] }
            - { name: run, emptyDir: { medium: Memory, sizeLimit: 16Mi } }
            - { name: tmp, emptyDir: {} }
            - name: aws
              projected:
                sources:
                  - serviceAccountToken: { path: token, audience: sts.amazonaws.com, expirationSeconds: 3600 }
            - { name: backup, secret: { secretName: only1mcp-backup, defaultMode: 288 } }

---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "only1mcp-authority"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  secretName: only1mcp-authority
  issuerRef: { name: only1mcp-self-signed }
  isCA: true
  commonName: only1mcp authority
  duration: 87600h
  # With the same key, certificates from before and after a renewal trust each other.
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Never }
---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "only1mcp-0"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  secretName: only1mcp-0-tls
  issuerRef: {"name":"only1mcp-authority"}
  commonName: only1mcp-0
  uris: ['urn:only1mcp:node:only1mcp-0']
  dnsNames:
    - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local
    - localhost
    - only1mcp.only1mcp.svc
    - only1mcp.only1mcp.svc.cluster.local
    - only1mcp-admin.only1mcp.svc
    - only1mcp-admin.only1mcp.svc.cluster.local
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  duration: 2160h
  renewBefore: 1080h
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }
---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "only1mcp-1"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  secretName: only1mcp-1-tls
  issuerRef: {"name":"only1mcp-authority"}
  commonName: only1mcp-1
  uris: ['urn:only1mcp:node:only1mcp-1']
  dnsNames:
    - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local
    - localhost
    - only1mcp.only1mcp.svc
    - only1mcp.only1mcp.svc.cluster.local
    - only1mcp-admin.only1mcp.svc
    - only1mcp-admin.only1mcp.svc.cluster.local
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  duration: 2160h
  renewBefore: 1080h
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }
---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "only1mcp-2"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  secretName: only1mcp-2-tls
  issuerRef: {"name":"only1mcp-authority"}
  commonName: only1mcp-2
  uris: ['urn:only1mcp:node:only1mcp-2']
  dnsNames:
    - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local
    - localhost
    - only1mcp.only1mcp.svc
    - only1mcp.only1mcp.svc.cluster.local
    - only1mcp-admin.only1mcp.svc
    - only1mcp-admin.only1mcp.svc.cluster.local
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  duration: 2160h
  renewBefore: 1080h
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }
---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "only1mcp-3"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  secretName: only1mcp-3-tls
  issuerRef: {"name":"only1mcp-authority"}
  commonName: only1mcp-3
  uris: ['urn:only1mcp:node:only1mcp-3']
  dnsNames:
    - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local
    - localhost
    - only1mcp.only1mcp.svc
    - only1mcp.only1mcp.svc.cluster.local
    - only1mcp-admin.only1mcp.svc
    - only1mcp-admin.only1mcp.svc.cluster.local
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  duration: 2160h
  renewBefore: 1080h
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }
---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "only1mcp-4"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  secretName: only1mcp-4-tls
  issuerRef: {"name":"only1mcp-authority"}
  commonName: only1mcp-4
  uris: ['urn:only1mcp:node:only1mcp-4']
  dnsNames:
    - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local
    - localhost
    - only1mcp.only1mcp.svc
    - only1mcp.only1mcp.svc.cluster.local
    - only1mcp-admin.only1mcp.svc
    - only1mcp-admin.only1mcp.svc.cluster.local
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  duration: 2160h
  renewBefore: 1080h
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }
---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: "only1mcp-domain-mcp.acme.example"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  secretName: only1mcp-domain-mcp.acme.example
  issuerRef: {"kind":"ClusterIssuer","name":"letsencrypt"}
  dnsNames: ["mcp.acme.example"]
  usages: [digital signature, server auth]
  privateKey: { algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always }

---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: "only1mcp-self-signed"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  selfSigned: {}
---
# Source: only1mcp/templates/certificates.yaml
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: "only1mcp-authority"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  ca: { secretName: only1mcp-authority }
---
# Source: only1mcp/templates/servicemonitor.yaml
# Scrapes each node once, ready or not, through the headless service.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: "only1mcp"
  namespace: "only1mcp"
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: only1mcp
      app.kubernetes.io/instance: "only1mcp"
      app.kubernetes.io/component: node
  endpoints:
    - port: https
      scheme: https
      path: /metrics
      interval: 30s
      authorization:
        credentials: { name: only1mcp-metrics, key: key }
      tlsConfig:
        serverName: only1mcp.only1mcp.svc
        ca:
          secret: { name: only1mcp-0-tls, key: ca.crt }
      # A pod's address changes with each start; its name stays.
      relabelings:
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
        # Alert rules and dashboards distinguish clusters by namespace and job.
        - action: replace
          targetLabel: job
          replacement: "only1mcp"

---
# Source: only1mcp/templates/admission.yaml
# Keeps the administrator key from nodes that form a second cluster, and from a replacement by the chart's empty Secret.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: only1mcp-administrator.only1mcp
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: "only1mcp" }
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [UPDATE], resources: [secrets], resourceNames: [only1mcp-administrator] }
  matchConditions:
    - { name: has-key, expression: "has(oldObject.data) && has(oldObject.data.key) && size(oldObject.data.key) > 0" }
  validations:
    - expression: has(object.data)
      message: this would erase the administrator key; upgrade without replacing objects
    - expression: request.userInfo.username != 'system:serviceaccount:only1mcp:only1mcp' || object.data == oldObject.data
      message: the Secret has the key of an earlier cluster; restore that cluster, or remove `key`
---
# Source: only1mcp/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: only1mcp-administrator.only1mcp
  labels:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
spec:
  policyName: only1mcp-administrator.only1mcp
  validationActions: [Deny]
