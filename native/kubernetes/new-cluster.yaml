# Settings for a new cluster, which the pods of synod.yaml read when they start. They have a file of
# their own so that applying synod.yaml to an existing cluster does not turn them on.
#
# WARNING: in an existing cluster, they permanently discard all history that is older than a day.
apiVersion: v1
kind: ConfigMap
metadata:
  name: synod-settings
  labels: {app: synod}
data:
  SYNOD_AUTO_REPLACE: 5m # a pod with a new volume votes once the old one has been gone this long
  SYNOD_AUTO_COMPACTION_RETENTION: 24h
  # A pod does not start unless the secret has this file. Only a manifest that mounts the file
  # reads this key, which is why it does not begin with SYNOD_.
  REVOCATION_LIST: /tls/revoked.crl
