# Hourly backups of the cluster in synod.yaml. It needs a secret with a client certificate.
# ../docs/containers.md explains how to create the secret, and how to restore a backup.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: synod-backups
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 64Gi}} # for SYNOD_KEEP backups and one more
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: synod-backup
spec:
  schedule: "0 * * * *" # if you make backups less often, also adjust the alert SynodBackupTooOld
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3300 # a pod that cannot start must not block the next backup
      template:
        metadata:
          labels: {app: synod-backup} # app: synod would count the pod as a node
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: ghcr.io/synodlab/synod:0.14.0
              args: [backup]
              env:
                - {name: SYNOD_DIR, value: /backups}
                - {name: SYNOD_KEEP, value: "24"}
                - name: SYNOD_ENDPOINT
                  value: synod-1.synod:2379,synod-2.synod:2379,synod-3.synod:2379
                - {name: SYNOD_CACERT, value: /tls/ca.crt}
                - {name: SYNOD_CERT, value: /tls/client.crt}
                - {name: SYNOD_KEY, value: /tls/client.key}
                # These are needed only if authentication is enabled.
                - name: SYNOD_USER
                  valueFrom: {secretKeyRef: {name: synod-backup, key: user, optional: true}}
                - name: SYNOD_PASSWORD
                  valueFrom: {secretKeyRef: {name: synod-backup, key: password, optional: true}}
              resources:
                requests: {cpu: 100m, memory: 128Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: tls, mountPath: /tls, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: synod-backups}
            - name: tls
              secret: {secretName: synod-backup, defaultMode: 0440}
