# An idle pod for your commands: the names of the nodes resolve only inside
# Kubernetes. It has an admin certificate, which the nodes do not get.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: raftctl-admin
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: raftctl-admin }
  template:
    metadata:
      labels: { app.kubernetes.io/name: raftctl-admin }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 1
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: admin
          image: raftctl
          command: [sleep, infinity]
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: DOMAIN
              value: raftctl.$(NAMESPACE).svc
            - name: RAFTCTL_ENDPOINTS
              value: raftctl-1.$(DOMAIN):7400,raftctl-2.$(DOMAIN):7400,raftctl-3.$(DOMAIN):7400
            - name: RAFTCTL_CACERT
              value: /etc/raftctl/tls/ca.pem
            - name: RAFTCTL_CERT
              value: /etc/raftctl/tls/ops.pem
            - name: RAFTCTL_KEY
              value: /etc/raftctl/tls/ops-key.pem
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: tls, mountPath: /etc/raftctl/tls, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tls
          secret: { secretName: raftctl-admin, defaultMode: 288 } # 0440
        - name: tmp
          emptyDir: {}
