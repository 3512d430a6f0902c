# A three-node Synod cluster on Kubernetes. It needs a secret with the nodes' certificates.
# ../docs/containers.md explains how to create the secret, and how to scale and upgrade.
#
# Before you apply this file to a cluster that has the manifest of release 0.5 or earlier, follow
# "On Kubernetes" in ../docs/upgrade-older.md.
apiVersion: v1
kind: Service
metadata:
  name: synod # gives each pod a DNS name, such as synod-1.synod
  labels: {app: synod}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes must reach each other before any can become ready
  selector: {app: synod}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
    - {name: http, port: 2381}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synod
spec:
  maxUnavailable: 1 # keeps a majority running while machines are drained
  selector: {matchLabels: {app: synod}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synod
  labels: {app: synod}
spec:
  serviceName: synod
  replicas: 3 # change it here, because applying this file undoes `kubectl scale`
  minReadySeconds: 30 # etcd's Go client can spend 20 s dialing a restarted pod's old address
  ordinals: {start: 1} # synod-1 is node 1
  podManagementPolicy: Parallel # bootstrap needs all pods at once; upgrades are still sequential
  selector: {matchLabels: {app: synod}}
  template:
    metadata:
      labels: {app: synod}
      # Prometheus also needs the TLS settings in ../docs/containers.md.
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "2381", prometheus.io/scheme: https}
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app: synod}}
      containers:
        - name: synod
          image: ghcr.io/synodlab/synod:0.14.0
          args: [serve]
          envFrom: # see new-cluster.yaml
            - configMapRef: {name: synod-settings, optional: true}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: SYNOD_NODE, value: hostname}
            - {name: SYNOD_CLUSTER, value: demo}
            - {name: SYNOD_DATA_DIR, value: /data/synod}
            # The initial members. Other pods join the cluster, so leave this unchanged when you scale.
            - name: SYNOD_PEERS
              value: 1=synod-1.synod:2380,2=synod-2.synod:2380,3=synod-3.synod:2380
            - {name: SYNOD_ADVERTISE_PEER, value: "$(POD_NAME).synod:2380"}
            - name: SYNOD_ADVERTISE_CLIENT
              value: https://$(POD_NAME).synod.$(POD_NAMESPACE).svc:2379
            - {name: SYNOD_CLIENT_LISTEN, value: "0.0.0.0:2379"}
            - {name: SYNOD_PEER_LISTEN, value: "0.0.0.0:2380"}
            - {name: SYNOD_HTTP_LISTEN, value: "0.0.0.0:2381"}
            - {name: SYNOD_TRUSTED_CA_FILE, value: /tls/ca.crt}
            - name: SYNOD_CLIENT_CRL_FILE
              valueFrom:
                configMapKeyRef: {name: synod-settings, key: REVOCATION_LIST, optional: true}
            - {name: SYNOD_CLIENT_CERT_AUTH, value: "true"}
            - {name: SYNOD_CERT_FILE, value: /tls/$(POD_NAME).crt}
            - {name: SYNOD_KEY_FILE, value: /tls/$(POD_NAME).key}
            # These let you run `synod status` and `synod member` inside a pod.
            - {name: SYNOD_CACERT, value: /tls/ca.crt}
            - {name: SYNOD_CERT, value: /tls/$(POD_NAME).crt}
            - {name: SYNOD_KEY, value: /tls/$(POD_NAME).key}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: http, containerPort: 2381}
          # A rollout waits until each restarted pod votes again. It may ignore a pod that was
          # already unready, and it ignores the disruption budget, so check `synod status` first.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            timeoutSeconds: 8
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            initialDelaySeconds: 10
            timeoutSeconds: 8
            failureThreshold: 6
          startupProbe: # a node with a large store takes a while to load it
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 120
          # The default quota of 2 GiB needs this much memory. With less, the node lowers its quota,
          # for example to 358 MiB with 1Gi. Keep the request and the limit equal.
          resources:
            requests: {cpu: 250m, memory: 5248Mi}
            limits: {memory: 5248Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret:
            secretName: synod-tls
            defaultMode: 0440
            optional: true # the files of nodes that do not exist yet may be missing
            items:
              - {key: ca.crt, path: ca.crt}
              - {key: revoked.crl, path: revoked.crl}
              - {key: node-1.crt, path: synod-1.crt}
              - {key: node-1.key, path: synod-1.key}
              - {key: node-2.crt, path: synod-2.crt}
              - {key: node-2.key, path: synod-2.key}
              - {key: node-3.crt, path: synod-3.crt}
              - {key: node-3.key, path: synod-3.key}
              - {key: node-4.crt, path: synod-4.crt}
              - {key: node-4.key, path: synod-4.key}
              - {key: node-5.crt, path: synod-5.crt}
              - {key: node-5.key, path: synod-5.key}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 8Gi}}
