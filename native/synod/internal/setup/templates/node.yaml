# The settings of node {{.Number}}. Start it with `synod serve --config FOLDER`.
# Each setting is a flag of `synod serve --help`.
# Relative paths start at this folder, provided that --config names the folder and not this file.
# Flags and SYNOD_ variables take precedence over this file.

# These two cannot change after the first start.
cluster: {{printf "%q" .Cluster}}
node: {{.Number}}

# The Debian service uses /var/lib/synod instead, and the container image uses /data.
# If you switch between them, move the data. Never run a node from a copy of this directory.
data-dir: data

{{if .Replica -}}
# This node copies the data from the nodes below, and serves clients, but never votes.
replica: true
join: true

# The addresses of the nodes. Leave the list as it is when you add others.
{{- else if .Add -}}
# This node copies the data from these nodes, and votes after `synod member add {{.Number}}`.
join: true
{{- else if not .Founds -}}
# The addresses of the nodes. Leave the list as it is when you add others.
{{- else -}}
# These nodes create the cluster. Leave the list as it is when you add others.
{{- end}}
peers:
{{- range .All}}
  - "{{.Number}}={{.Peer}}"
{{- end}}

# If the machine does not have this address itself, as behind NAT or in a container with published
# ports, replace the host with 0.0.0.0 in these three lines.
client-listen: "{{.Client}}"
peer-listen: "{{.Peer}}"
http-listen: "{{.Page}}"

# The address that member lists give to clients, and the nodes that the web page shows.
# To show a node that you add later, add it to http-peers on all nodes.
advertise-client: "https://{{.Client}}"
http-peers:
{{- range .All}}
  - "{{.Number}}={{.Page}}"
{{- end}}

# Clients and peers need a certificate from this CA. You can replace the files at any time.
trusted-ca-file: ca.crt
client-crl-file: revoked.crl
client-cert-auth: true
cert-file: {{.Name}}.crt
key-file: {{.Name}}.key

# Keep this much history, and give a lost disk's vote to the node's new disk after five minutes.
# Use the same values on all nodes. Change the retention in the folder admin too, for later nodes.
{{- if .Retention.ByRevision}}
auto-compaction-mode: revision
{{- end}}
auto-compaction-retention: {{.Retention.Value}}
auto-replace: 5m
{{- with .HistoryMinimum}}

# Near the quota, discard the oldest history rather than refuse writes, but keep at least this much.
# Use the same value on all nodes and in the folder admin.
auto-compaction-minimum: {{.}}
{{- end}}

# These let `synod status`, `synod backup` and the other commands use this folder too.
endpoint:
  - "{{.Client}}"
{{- range .Voters}}{{if and (ne .Number $.Number) (not $.Replica)}}
  - "{{.Client}}"
{{- end}}{{end}}
cacert: ca.crt
cert: {{.Name}}.crt
key: {{.Name}}.key
