# The administrator's settings. Name this folder with --config or SYNOD_CONFIG.
# Keep it private: anyone who has ca.key can pose as any node or client.

# The addresses that commands try.
endpoint:
{{- range .All}}
  - "{{.Client}}"
{{- end}}

# The CA, and a certificate for the user root.
# Relative paths start at this folder, provided that --config names the folder and not this file.
cacert: ca.crt
cert: root.crt
key: root.key

# `synod init` gives these settings to later nodes, and updates both lists in this file.
# When you remove a node, delete it from the lists yourself.
cluster: {{printf "%q" .Cluster}}
auto-compaction-retention: {{.Retention.Value}}
{{- with .HistoryMinimum}}
auto-compaction-minimum: {{.}}
{{- end}}
peers:
{{- range .All}}
  - "{{.Number}}={{.Peer}}"
{{- end}}
