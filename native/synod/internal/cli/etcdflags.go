package cli

import (
	"regexp"
	"slices"
	"strings"
)

// unsupportedEtcdFlags gives advice for each flag and configuration key of etcd 3.4 to 3.7 that
// `synod serve` does not have. Names are listed without the prefix "experimental-". The same table
// is in native/docs/reference/etcd-flags.md.
var unsupportedEtcdFlags = []struct{ names, advice string }{
	{"listen-client-urls listen-client-http-urls", "use --client-listen"},
	{"advertise-client-urls", "use --advertise-client"},
	{"listen-peer-urls", "use --peer-listen HOST:PORT"},
	{"initial-advertise-peer-urls", "use --advertise-peer HOST:PORT"},
	{"initial-cluster", "use --peers 1=HOST:PORT,2=HOST:PORT, and --node"},
	{"initial-cluster-state", "use --join for an existing cluster, and nothing for a new one"},
	{"initial-cluster-token", "use --cluster"},
	{"config-file", "use --config"},
	{"election-timeout", "use --election, with a unit, as in 1000ms"},
	{"heartbeat-interval", "use --beat, with a unit, as in 100ms"},
	{"watch-progress-notify-interval", "use --watch-progress"},
	{"snapshot-count snapshot-catchup-entries", "use --snapshot-mib, which counts the log's size"},
	{"host-whitelist", "use --http-host"},
	{"force-new-cluster", "use `synod restore --survivor DIR --data-dir NEW_DIR`"},
	{"logger", "use --log-format"},
	{"debug log-package-levels", "use --log-level"},
	{
		"log-outputs log-output enable-log-rotation log-rotation-config-json",
		"redirect standard error, which gets the log",
	},
	{
		"client-transport-security",
		"use --cert-file, --key-file, --trusted-ca-file and --client-cert-auth; instead of allowed names, use a CA that signs only for these clients, or enable users",
	},
	{
		"peer-transport-security",
		"use --peer-cert-file, --peer-key-file, --peer-trusted-ca-file, and --peer-cert-allowed-cn or --peer-cert-allowed-hostname",
	},
	{"auto-tls peer-auto-tls self-signed-cert-validity", "use `synod cert cluster`"},
	{"peer-client-cert-auth", "use --peer-trusted-ca-file, which always demands certificates"},
	{
		"client-cert-file client-key-file peer-client-cert-file peer-client-key-file",
		"use one --peer-cert-file that is valid for both servers and clients",
	},
	{
		"peer-skip-client-san-verification",
		"leave it out: a peer's certificate must name its node or its host",
	},
	{
		"client-cert-allowed-hostname",
		"use a --trusted-ca-file that signs only for these clients, or enable users",
	},
	{
		"discovery discovery-config discovery-fallback discovery-proxy discovery-srv " +
			"discovery-srv-name discovery-token discovery-endpoints discovery-user " +
			"discovery-password discovery-cacert discovery-cert discovery-key " +
			"discovery-dial-timeout discovery-request-timeout discovery-keepalive-time " +
			"discovery-keepalive-timeout discovery-insecure-transport " +
			"discovery-insecure-skip-tls-verify",
		"use --peers: there is no discovery",
	},
	{
		"enable-distributed-tracing distributed-tracing-address distributed-tracing-instance-id distributed-tracing-sampling-rate distributed-tracing-service-name",
		"use `synod trace`: there is no OpenTelemetry",
	},
	{
		"auth-token",
		"use --auth-token-ttl, but note that each use extends a token, unlike a JWT; tokens are valid at every node",
	},
	{
		"enable-grpc-gateway",
		"the JSON gateway cannot be turned off; protect it like gRPC, with --client-cert-auth or users",
	},
	{
		"memory-mlock",
		"memory is not locked; to keep keys and values out of swap, turn swap off for the node, as with systemd's MemorySwapMax=0",
	},
	{
		"max-concurrent-streams grpc-keepalive-min-time",
		"there is no such limit; the node limits connections and memory instead, so admit only trusted clients with --client-cert-auth",
	},
	{"cors", "leave it out: web pages from other origins are always refused"},
	{
		"wal-dir max-wals max-snapshots",
		"leave it out: the log and two snapshots are kept in --data-dir",
	},
	{
		"backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bootstrap-defrag-threshold-megabytes compaction-batch-limit compaction-sleep-interval stop-grpc-service-on-defrag txn-mode-write-with-shared-buffer",
		"leave it out: the store is in memory, and needs no tuning",
	},
	{
		"pre-vote strict-reconfig-check initial-corrupt-check corrupt-check-time compact-hash-check-enabled compact-hash-check-time enable-lease-checkpoint enable-lease-checkpoint-persist metrics socket-reuse-address",
		"leave it out: this is always on",
	},
	{
		"enable-v2 v2-deprecation proxy unsafe-no-fsync tls-max-version socket-reuse-port feature-gates",
		"leave it out: this is not supported",
	},
	{
		"grpc-keepalive-interval grpc-keepalive-timeout max-learners initial-election-tick-advance raft-read-timeout raft-write-timeout downgrade-check-time warning-apply-duration warning-unary-request-duration",
		"leave it out: there is no such setting",
	},
}

// adviceForEtcdFlag returns the advice for an etcd flag, or "" if the flag is not in the table.
func adviceForEtcdFlag(name string) string {
	name = strings.TrimPrefix(name, "experimental-")
	for _, row := range unsupportedEtcdFlags {
		if slices.Contains(strings.Fields(row.names), name) {
			return row.advice
		}
	}
	return ""
}

// kubernetesServiceEnvPattern matches the variables that Kubernetes sets for a service whose name
// begins with etcd.
var kubernetesServiceEnvPattern = regexp.MustCompile(`_(SERVICE_(HOST|PORT.*)|PORT|PORT_\d+_.*)$`)

const etcdEnvPrefix = "ETCD_"

// etcdEnvWarnings returns a warning for each ETCD_ variable in the environment. The warnings never
// include values, which may be secrets.
func etcdEnvWarnings(environment, known []string) (warnings []string) {
	for _, pair := range environment {
		name, value, _ := strings.Cut(pair, "=")
		rest, isEtcd := strings.CutPrefix(name, etcdEnvPrefix)
		flag := FlagName(rest)
		advice := adviceForEtcdFlag(flag)
		switch {
		case !isEtcd || value == "" ||
			(advice == "" && kubernetesServiceEnvPattern.MatchString(name)):
			continue
		case slices.Contains(known, flag):
			advice = "set " + envVarName(flag) + " instead"
		case advice == "":
			advice = "synod reads only variables that begin with " + envVarPrefix
		}
		warnings = append(warnings, name+" is set, but has no effect; "+advice)
	}
	return warnings
}
