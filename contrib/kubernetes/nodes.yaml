apiVersion: v1
kind: Service
metadata:
  name: raftctl
  labels: { app.kubernetes.io/name: raftctl }
spec:
  clusterIP: None
  # Nodes must find each other before they can become ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: raftctl }
  ports:
    - { name: grpc, port: 7400 }
    - { name: metrics, port: 9400 }
---
# The metrics have neither TLS nor authentication. The kubelet's probes pass any policy.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: raftctl
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: raftctl }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7400 }]
    - ports: [{ port: 9400 }]
      from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftctl
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: raftctl }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftctl
spec:
  serviceName: raftctl
  replicas: 3
  ordinals: { start: 1 }
  # No pod is ready without a quorum, so all must start together. An update
  # restarts one pod at a time, but may begin while another pod is down. So
  # change the template only after `raftctl wait healthy`.
  podManagementPolicy: Parallel
  # DNS may give a pod's old address for 30 s. Two pods that both have new
  # addresses cannot find each other meanwhile, so the third must not stop yet.
  minReadySeconds: 35
  selector:
    matchLabels: { app.kubernetes.io/name: raftctl }
  template:
    metadata:
      labels: { app.kubernetes.io/name: raftctl }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A node hands over its leadership and exits within 5 seconds.
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: raftctl }
      containers:
        - name: node
          image: raftctl
          # The image's default. With this line, `apply` undoes a patch of it.
          command: [raftctl, node, start]
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: RAFTCTL_NODE_CONFIG
              value: /etc/raftctl/settings/$(POD)
            - name: RAFTCTL_NODE_LISTEN
              value: 0.0.0.0:7400
            - name: RAFTCTL_NODE_ADVERTISE
              value: $(POD).raftctl.$(NAMESPACE).svc:7400
            - name: RAFTCTL_NODE_METRICS
              value: 0.0.0.0:9400
            - name: RAFTCTL_NODE_TLS_CA
              value: /etc/raftctl/tls/ca.pem
            - name: RAFTCTL_NODE_TLS_KEY
              value: /etc/raftctl/key.pem
            - name: RAFTCTL_NODE_LOG_FORMAT
              value: json
          ports:
            - { name: grpc, containerPort: 7400 }
            - { name: metrics, containerPort: 9400 }
          # Allows ten minutes to open a large data directory.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
          # No CPU limit: a throttled leader misses its heartbeats.
          resources:
            requests: { cpu: 500m, memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /var/lib/raftctl }
            - { name: settings, mountPath: /etc/raftctl/settings, readOnly: true }
            - { name: tls, mountPath: /etc/raftctl/tls, readOnly: true }
            # Only the pod's own key. Such a mount is not updated, but a renewal keeps the key.
            - { name: keys, mountPath: /etc/raftctl/key.pem, subPathExpr: $(POD), readOnly: true }
      volumes:
        - name: settings
          configMap: { name: raftctl }
        - name: tls
          secret: { secretName: raftctl-nodes }
        - name: keys
          # 288 is 0440. A node refuses a key that other users can read.
          secret: { secretName: raftctl-keys, defaultMode: 288 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
