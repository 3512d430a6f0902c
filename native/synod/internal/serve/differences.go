package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
)

// checkNotEtcdDirectory refuses a first start in etcd's data directory. The node would serve an empty
// store, without users, to clients that expect their data.
func checkNotEtcdDirectory(dir string) error {
	if !holdsEtcdData(dir) || !holdsNoData(dir) {
		return nil
	}
	return fmt.Errorf(
		"--data-dir %s holds the data of etcd, which this node cannot read; to migrate it, run `etcdctl snapshot save FILE` against etcd and then `synod restore FILE --data-dir NEW_DIR --bump-revision 0`; for a node that joins a cluster or starts empty, choose another directory",
		dir)
}

// holdsEtcdData reports whether etcd has used a directory. It may keep its log elsewhere, and its
// subdirectory may be closed to this user.
func holdsEtcdData(dir string) bool {
	return slices.ContainsFunc([]string{"snap", "wal"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, "member", name))
		if errors.Is(err, fs.ErrPermission) {
			_, err = os.Stat(filepath.Join(dir, "member"))
		}
		return err == nil
	})
}

// etcdCompatibilityWarnings returns a warning for each setting that would surprise someone who has
// copied it from an etcd configuration. native/docs/reference/etcd-flags.md lists them.
func (f *serveFlags) etcdCompatibilityWarnings(ports []listenPort) (warnings []string) {
	warn := func(text string) { warnings = append(warnings, text) }
	if holdsEtcdData(f.dataDir) { // next to the node's own, or it would not have got this far
		warn("--data-dir holds the data of etcd, which this node does not read; to migrate it, use `synod restore` with a new directory")
	}
	hasCA := f.tls.clientFiles.CA != ""
	switch {
	case hasCA && !f.tls.clientAuth:
		warn("--client-cert-auth=false admits clients without a certificate, and ignores --client-crl-file for them; etcd would require a certificate because --trusted-ca-file is set; use --client-cert-auth=true to require one")
	case hasCA && !f.tls.isFlagSet("client-cert-auth"):
		warn("--trusted-ca-file turns on --client-cert-auth, unlike in etcd, so a certificate logs in as the user that it names; pass --client-cert-auth to confirm")
	}
	if f.tls.isFlagSet("peer-cert-file") && f.tls.peerFiles.Cert != "" && !f.tls.peerTLSEnabled() {
		warn("--peer-cert-file has no effect without a CA, unlike in etcd, so connections between nodes are not encrypted; set --peer-trusted-ca-file")
	}
	secureMetrics := func(p listenPort) bool { return p.role == metricsListener && p.usesTLS }
	if hasCA && slices.ContainsFunc(ports, secureMetrics) {
		warn("--listen-metrics-urls serves metrics and health checks to clients without a certificate, unlike in etcd; to require one, use the client port instead")
	}
	return warnings
}

// warnOfLoweredQuota warns if the node does not use the quota that the operator has set.
func warnOfLoweredQuota(log *slog.Logger, configured, effective int64) {
	if configured != 0 && effective >= 0 && effective != configured {
		log.Warn("--quota-backend-bytes was lowered to fit the memory limit, because the store is in memory, unlike in etcd",
			"configured", configured, "quota", effective)
	}
}
