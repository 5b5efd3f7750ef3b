# Saves a backup every hour, and removes the expired ones. See docs/nodes-in-pods.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: raftctl-backup
spec:
  accessModes: [ReadWriteOnce]
  resources:
    # Up to 35 compressed backups, and the one that is being saved.
    requests: { storage: 50Gi }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: raftctl-backup
spec:
  schedule: 15 * * * *
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # No run starts while one hangs.
      activeDeadlineSeconds: 10800
      template:
        metadata:
          labels: { app.kubernetes.io/name: raftctl-backup }
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            # Otherwise each mount would open the backups to the group.
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: raftctl
              args:
                - snapshot
                - save
                - --dir=/backup/snapshots
                - --gzip
                - --keep=24
                - --keep-daily=7
                - --keep-weekly=4
                - --reason=cronjob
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
                  value: /etc/raftctl/tls/backup.pem
                - name: RAFTCTL_KEY
                  value: /etc/raftctl/tls/backup-key.pem
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: backup, mountPath: /backup }
                - { name: tls, mountPath: /etc/raftctl/tls, readOnly: true }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: backup
              persistentVolumeClaim: { claimName: raftctl-backup }
            - name: tls
              secret: { secretName: raftctl-backup, defaultMode: 288 } # 0440
            - name: tmp
              emptyDir: {}
