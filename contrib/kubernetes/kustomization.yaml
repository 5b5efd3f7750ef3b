# See docs/nodes-in-pods.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [settings.yaml, nodes.yaml, admin.yaml]
images:
  - name: raftctl
    newName: registry.example.com/raftctl
    newTag: 0.2.0
