# The settings file of each pod. The id is not derived from the pod's name,
# because a pod that has lost its volume needs a new id.
apiVersion: v1
kind: ConfigMap
metadata:
  name: raftctl
data:
  raftctl-1: |
    id: 1
    tls-cert: /etc/raftctl/tls/node-1.pem
  raftctl-2: |
    id: 2
    tls-cert: /etc/raftctl/tls/node-2.pem
  raftctl-3: |
    id: 3
    tls-cert: /etc/raftctl/tls/node-3.pem
