# The chart with its defaults: five nodes, a join secret, key files. Written by render.sh.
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
    cluster:
      administrator_key_secret: only1mcp-administrator
      certificate_dir: /run/only1mcp/pki
      hosts:
      - only1mcp.only1mcp.svc
      - only1mcp.only1mcp.svc.cluster.local
      - only1mcp-admin.only1mcp.svc
      - only1mcp-admin.only1mcp.svc.cluster.local
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      secret_file: /etc/only1mcp/tls/secret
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
    keys:
      file: /var/lib/only1mcp-keys/node.keys
    log:
      format: json
    name: only1mcp-0
    peer:
      advertise: only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
    shutdown_ms: 30000
  only1mcp-1.yaml: |
    admin:
      advertise: only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
    cluster:
      administrator_key_secret: only1mcp-administrator
      certificate_dir: /run/only1mcp/pki
      hosts:
      - only1mcp.only1mcp.svc
      - only1mcp.only1mcp.svc.cluster.local
      - only1mcp-admin.only1mcp.svc
      - only1mcp-admin.only1mcp.svc.cluster.local
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      secret_file: /etc/only1mcp/tls/secret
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
    keys:
      file: /var/lib/only1mcp-keys/node.keys
    log:
      format: json
    name: only1mcp-1
    peer:
      advertise: only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
    shutdown_ms: 30000
  only1mcp-2.yaml: |
    admin:
      advertise: only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
    cluster:
      administrator_key_secret: only1mcp-administrator
      certificate_dir: /run/only1mcp/pki
      hosts:
      - only1mcp.only1mcp.svc
      - only1mcp.only1mcp.svc.cluster.local
      - only1mcp-admin.only1mcp.svc
      - only1mcp-admin.only1mcp.svc.cluster.local
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      secret_file: /etc/only1mcp/tls/secret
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
    keys:
      file: /var/lib/only1mcp-keys/node.keys
    log:
      format: json
    name: only1mcp-2
    peer:
      advertise: only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
    shutdown_ms: 30000
  only1mcp-3.yaml: |
    admin:
      advertise: only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
    cluster:
      administrator_key_secret: only1mcp-administrator
      certificate_dir: /run/only1mcp/pki
      hosts:
      - only1mcp.only1mcp.svc
      - only1mcp.only1mcp.svc.cluster.local
      - only1mcp-admin.only1mcp.svc
      - only1mcp-admin.only1mcp.svc.cluster.local
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      secret_file: /etc/only1mcp/tls/secret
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
    keys:
      file: /var/lib/only1mcp-keys/node.keys
    log:
      format: json
    name: only1mcp-3
    peer:
      advertise: only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
    shutdown_ms: 30000
  only1mcp-4.yaml: |
    admin:
      advertise: only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7402
      listen: 0.0.0.0:7402
    cluster:
      administrator_key_secret: only1mcp-administrator
      certificate_dir: /run/only1mcp/pki
      hosts:
      - only1mcp.only1mcp.svc
      - only1mcp.only1mcp.svc.cluster.local
      - only1mcp-admin.only1mcp.svc
      - only1mcp-admin.only1mcp.svc.cluster.local
      peers:
      - only1mcp-0.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-1.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-2.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-3.only1mcp-peers.only1mcp.svc.cluster.local:7401
      - only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      secret_file: /etc/only1mcp/tls/secret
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
    keys:
      file: /var/lib/only1mcp-keys/node.keys
    log:
      format: json
    name: only1mcp-4
    peer:
      advertise: only1mcp-4.only1mcp-peers.only1mcp.svc.cluster.local:7401
      listen: 0.0.0.0:7401
    shutdown_ms: 30000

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
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: only1mcp
    app.kubernetes.io/instance: "only1mcp"
    app.kubernetes.io/component: node
  ports:
    - { name: https, port: 7400, targetPort: https }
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
        checksum/config: 08a0c9605d16baa983f79d7d7b02189c9214b19591f7d3141aa9a6718ec03efb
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
      initContainers:
        - name: make-keys
          image: "only1mcp:0.37.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          args: [keys, init, --file, /var/lib/only1mcp-keys/node.keys, --if-missing]
          resources:
            limits:
              cpu: 2000m
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 512Mi
          volumeMounts:
            - { name: keys, mountPath: /var/lib/only1mcp-keys }
      containers:
        - name: only1mcp
          image: "only1mcp:0.37.0"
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
            - name: ONLY1MCP_REGION
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/region']" } }
            - { name: AWS_EC2_METADATA_DISABLED, value: 'true' }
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
            - { name: data, mountPath: /var/lib/only1mcp }
            - { name: keys, mountPath: /var/lib/only1mcp-keys }
            - { name: tls, mountPath: /etc/only1mcp/tls, readOnly: true }
            - { name: domains, mountPath: /etc/only1mcp/domains, readOnly: true }
            - { name: kubernetes, mountPath: /etc/only1mcp/kubernetes, readOnly: true }
      volumes:
        - { name: config, configMap: { name: only1mcp-config } }
        - { name: run, emptyDir: { medium: Memory, sizeLimit: 16Mi } }
        - { name: tmp, emptyDir: {} }
        - name: tls
          projected:
            defaultMode: 288
            sources:
              - secret: { name: only1mcp-join }
        # Optional: a tenant certificate that is not issued yet must not block startup.
        - name: domains
          projected:
            defaultMode: 288
            sources:
              - secret: { name: only1mcp-domains, optional: true }
        - name: kubernetes
          projected:
            defaultMode: 288
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 3600 }
              - configMap: { name: kube-root-ca.crt }
              - downwardAPI: { items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }] }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 100Gi } }
    - metadata: { name: keys }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
