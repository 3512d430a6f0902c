# Restores a backup from the volume of backup.yaml to a new volume for node 1.
# Follow the steps in ../docs/containers.md, which replace BACKUP_FILE with the name of the backup.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-synod-1 # the StatefulSet uses an existing claim with this name
  labels: {app: synod}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 8Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: synod-restore
spec:
  backoffLimit: 0
  template:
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
        - name: restore
          image: ghcr.io/synodlab/synod:0.14.0
          args:
            - restore
            - /backups/BACKUP_FILE
            - --data-dir=/data/synod
            - --node=1
            - --cluster=demo
            - --peers=1=synod-1.synod:2380,2=synod-2.synod:2380,3=synod-3.synod:2380
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: backups, mountPath: /backups, readOnly: true}
            - {name: data, mountPath: /data}
      volumes:
        - name: backups
          persistentVolumeClaim: {claimName: synod-backups}
        - name: data
          persistentVolumeClaim: {claimName: data-synod-1}
