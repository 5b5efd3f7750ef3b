# A database as an operator runs it. The namespace `bank` is deleted and brought back.
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: Namespace, metadata: { name: bank } }
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: { name: databases.example.com }
    spec:
      group: example.com
      scope: Namespaced
      names: { kind: Database, plural: databases }
      versions:
        - name: v1
          served: true
          storage: true
          schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
  - apiVersion: v1
    kind: PersistentVolume
    metadata: { name: disk-a }
    spec: &disk { accessModes: [ReadWriteOnce], capacity: { storage: 1Gi }, hostPath: { path: /none } }
  - { apiVersion: v1, kind: PersistentVolume, metadata: { name: disk-b }, spec: *disk }
  - { apiVersion: v1, kind: ServiceAccount, metadata: { name: pg, namespace: bank } }
  - apiVersion: v1
    kind: Secret
    metadata: { name: a-token, namespace: bank, annotations: { kubernetes.io/service-account.name: pg } }
    type: kubernetes.io/service-account-token
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: { name: pg, namespace: bank }
    spec:
      replicas: 2
      podManagementPolicy: Parallel
      persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete }
      selector: { matchLabels: { app: pg } }
      template:
        metadata: { labels: { app: pg } }
        spec: { serviceAccountName: pg, containers: [{ name: pg, image: postgres }] }
      volumeClaimTemplates:
        - metadata: { name: data }
          spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
