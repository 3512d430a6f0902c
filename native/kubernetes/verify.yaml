# Checks a backup on the volume of backup.yaml, and prints a summary of it.
# Follow the steps in ../docs/containers.md, which replace BACKUP_FILE with the name of the backup.
apiVersion: batch/v1
kind: Job
metadata:
  name: synod-verify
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
        - name: verify
          image: ghcr.io/synodlab/synod:0.14.0
          args: [disk, verify, /backups/BACKUP_FILE]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: backups, mountPath: /backups, readOnly: true}
      volumes:
        - name: backups
          persistentVolumeClaim: {claimName: synod-backups}
