# Objects of many kinds, for a real API server. The namespace `shop` is deleted and brought back.
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: Namespace, metadata: { name: shop, labels: { team: sales } } }
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: web, namespace: shop }
    spec:
      replicas: 2
      selector: { matchLabels: { app: web } }
      strategy: { rollingUpdate: { maxSurge: 50%, maxUnavailable: 0 } }
      template:
        metadata: { labels: { app: web } }
        spec:
          securityContext: { runAsUser: 0, supplementalGroups: [5, 7] }
          volumes: [{ name: settings, configMap: { name: settings } }, { name: cache, emptyDir: { sizeLimit: 1Gi } }]
          containers:
            - name: web
              image: nginx:1.27
              args: ["", "010", "on"]
              env: [{ name: PASSWORD, valueFrom: { secretKeyRef: { name: login, key: password } } }]
              ports: [{ name: http, containerPort: 80 }]
              readinessProbe: { httpGet: { path: /, port: http } }
              resources: { requests: { cpu: 100m, memory: 64Mi } }
  - {
      apiVersion: v1,
      kind: Service,
      metadata: { name: web, namespace: shop },
      spec: { selector: { app: web }, ports: [{ port: 80, targetPort: http }] },
    }
  - {
      apiVersion: v1,
      kind: Service,
      metadata: { name: peers, namespace: shop },
      spec: { clusterIP: None, selector: { app: web } },
    }
  - apiVersion: v1
    kind: ConfigMap
    metadata: { name: settings, namespace: shop }
    binaryData: { logo: //4AAQ== }
    data:
      "on": "yes"
      "y": "n"
      "1": "1_000"
      __proto__: "0o17"
      date: "2027-01-09"
      time: "12:30:45"
      float: "1e3"
      hex: "0x_F"
      binary: "0b1_1"
      signed: "-0x1F"
      underscore: "1_0.5e1_0"
      none: "~"
      merge: "<<"
      equals: "="
      empty: ""
      script: "#!/bin/sh\n\techo 'a: b' # c\n\n"
      indented: "  a\n b\n"
      tab: "\ta\nb"
      controls: "a\e[2J\u0085b \u2028 c\u202e\r\n\0\ufeff"
      document: "a\n---\nb\n...\n"
      unicode: "größe 😀"
  - {
      apiVersion: v1,
      kind: Secret,
      metadata: { name: login, namespace: shop },
      stringData: { password: hunter2, empty: "" },
    }
  - {
      apiVersion: v1,
      kind: ServiceAccount,
      metadata: { name: worker, namespace: shop },
      automountServiceAccountToken: false,
    }
  - apiVersion: batch/v1
    kind: Job
    metadata: { name: once, namespace: shop }
    spec: &job
      suspend: true
      template: { spec: { restartPolicy: Never, containers: [{ name: job, image: busybox }] } }
  - { apiVersion: v1, kind: Namespace, metadata: { name: zoo } }
  - {
      apiVersion: batch/v1,
      kind: CronJob,
      metadata: { name: nightly, namespace: zoo },
      spec: { schedule: 0 3 * * *, jobTemplate: { spec: *job } },
    }
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: { name: db, namespace: zoo }
    spec:
      selector: &selector { matchLabels: { app: db } }
      template: &template { metadata: { labels: { app: db } }, spec: { containers: [{ name: db, image: postgres }] } }
      volumeClaimTemplates:
        [
          {
            metadata: { name: data },
            spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } },
          },
        ]
  - {
      apiVersion: apps/v1,
      kind: DaemonSet,
      metadata: { name: agent, namespace: zoo },
      spec: { selector: *selector, template: *template },
    }
  - {
      apiVersion: v1,
      kind: ReplicationController,
      metadata: { name: old, namespace: zoo },
      spec: { replicas: 0, template: *template },
    }
  - { apiVersion: v1, kind: PodTemplate, metadata: { name: db, namespace: zoo }, template: *template }
  - { apiVersion: v1, kind: Node, metadata: { name: cp1 }, spec: { taints: [{ key: a, effect: NoSchedule }] } }
  - {
      apiVersion: v1,
      kind: PersistentVolume,
      metadata: { name: disk },
      spec: { accessModes: [ReadWriteOnce], capacity: { storage: 2Gi }, hostPath: { path: /data } },
    }
  - {
      apiVersion: v1,
      kind: LimitRange,
      metadata: { name: limits, namespace: zoo },
      spec: { limits: [{ type: Container, max: { cpu: "2" } }] },
    }
  - { apiVersion: v1, kind: ResourceQuota, metadata: { name: quota, namespace: zoo }, spec: { hard: { pods: "100" } } }
  - {
      apiVersion: policy/v1,
      kind: PodDisruptionBudget,
      metadata: { name: db, namespace: zoo },
      spec: { minAvailable: 1, selector: *selector },
    }
  - apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata: { name: db, namespace: zoo }
    spec: { maxReplicas: 3, scaleTargetRef: { apiVersion: apps/v1, kind: StatefulSet, name: db } }
  - {
      apiVersion: networking.k8s.io/v1,
      kind: Ingress,
      metadata: { name: db, namespace: zoo },
      spec:
        {
          rules:
            [
              {
                host: a.example,
                http:
                  { paths: [{ path: /, pathType: Prefix, backend: { service: { name: db, port: { number: 1 } } } }] },
              },
            ],
        },
    }
  - {
      apiVersion: networking.k8s.io/v1,
      kind: IngressClass,
      metadata: { name: own },
      spec: { controller: example.com/own },
    }
  - {
      apiVersion: networking.k8s.io/v1,
      kind: NetworkPolicy,
      metadata: { name: db, namespace: zoo },
      spec: { podSelector: {}, ingress: [{}] },
    }
  - { apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: { name: nothing, namespace: zoo } }
  - {
      apiVersion: storage.k8s.io/v1,
      kind: StorageClass,
      metadata: { name: fast },
      provisioner: example.com/fast,
      parameters: { a: b },
    }
  - {
      apiVersion: storage.k8s.io/v1,
      kind: CSIDriver,
      metadata: { name: fast.example.com },
      spec: { attachRequired: false },
    }
  - { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: { name: low }, value: -10 }
  - { apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: { name: sandbox }, handler: runsc }
  - {
      apiVersion: coordination.k8s.io/v1,
      kind: Lease,
      metadata: { name: lock, namespace: zoo },
      spec: { renewTime: "2027-01-09T10:00:00.000042Z" },
    }
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata: { name: unbound }
    spec:
      {
        validations: [{ expression: "true" }],
        matchConstraints:
          { resourceRules: [{ apiGroups: [none], apiVersions: [v1], operations: [CREATE], resources: [none] }] },
      }
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: { name: widgets.example.com }
    spec:
      group: example.com
      scope: Namespaced
      names: { kind: Widget, plural: widgets }
      versions:
        - name: v1
          served: true
          storage: true
          schema: &schema { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
          additionalPrinterColumns: [{ name: Id, type: integer, jsonPath: .spec.id }]
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: { name: gadgets.example.com }
    spec:
      group: example.com
      scope: Cluster
      names: { kind: Gadget, plural: gadgets }
      conversion:
        { strategy: Webhook, webhook: { conversionReviewVersions: [v1], clientConfig: { url: "https://127.0.0.1:1" } } }
      versions:
        - { name: v1, served: true, storage: true, schema: *schema, subresources: { status: {} } }
        - {
            name: v2,
            served: false,
            storage: false,
            schema: { openAPIV3Schema: { type: object } },
            additionalPrinterColumns: [{ name: A, type: string, jsonPath: .a }],
          }
