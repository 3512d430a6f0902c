package tests

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestDocumentedUpgradeAndRecoveryStepsWorkWithTheDebianPackage follows the manual on three Debian
// containers that run systemd.
func TestDocumentedUpgradeAndRecoveryStepsWorkWithTheDebianPackage(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, operatorHost)
	old, current := buildPackages(t)
	r.bootDebian(1, 2, 3)
	onAll := func(line string) {
		for n := 1; n <= 3; n++ {
			r.run(n, strings.ReplaceAll(line, "$N", fmt.Sprint(n)))
		}
	}
	expect := func(greeting string) {
		t.Helper()
		for n := 1; n <= 3; n++ {
			r.retryCommand(fmt.Sprintf(healthCommand, n))
			require.Equal(t, greeting+"\n", r.inShell(
				fmt.Sprintf("%s --endpoint 10.0.0.%d:2379", getGreeting, n)))
		}
	}
	regrow := func() {
		r.run(1, r.find("backup", "chown"))
		onAll("systemctl reset-failed; systemctl start synod")
		r.retryCommand(fmt.Sprintf(healthCommand, 1))
		r.runCommand("backup", "synod member add 2")
		r.runCommand("backup", "synod member add 3")
	}

	// Deploy the previous release without a folder, so that all its settings are variables.
	r.runCommand("deploy", "synod init --cluster")
	for n := 1; n <= 3; n++ {
		r.runInNamespaces(n, fmt.Sprintf("cp %s %s %s/home/operator", old, current, r.root(n)))
		r.run(operatorHost,
			fmt.Sprintf("mkdir /etc/synod; cp admin/{ca.crt,node-%d.*} /etc/synod", n))
		r.move(operatorHost, n, "/etc/synod")
	}
	onAll(`dpkg -i 0.0.1.deb; chown synod /etc/synod/node-$N.key
		printf 'SYNOD_%s\n' NODE=$N CLUSTER=demo \
			PEERS=1=10.0.0.1:2380,2=10.0.0.2:2380,3=10.0.0.3:2380 \
			PEER_LISTEN=10.0.0.$N:2380 CLIENT_LISTEN=10.0.0.$N:2379 HTTP_LISTEN=10.0.0.$N:2381 \
			TRUSTED_CA_FILE=/etc/synod/ca.crt \
			CERT_FILE=/etc/synod/node-$N.crt KEY_FILE=/etc/synod/node-$N.key >>/etc/default/synod`)
	onAll(r.find("install", "systemctl enable"))
	r.inShell("until synod put greeting old; do sleep 0.1; done")

	// Put the data where the package of release 0.3 kept it.
	onAll(`systemctl stop synod; mkdir -p -m 700 /var/lib/private
		mv /var/lib/synod /var/lib/private; ln -s private/synod /var/lib/synod`)

	// Upgrade, downgrade, and upgrade again. A node without its data would not be healthy.
	for _, file := range []string{current, old, current} {
		onAll("dpkg --force-confold -i " + filepath.Base(file) + "; systemctl restart synod")
		expect("old")
	}
	onAll("test ! -L /var/lib/synod; test ! -e /var/lib/private/synod")
	onAll("test $(systemctl is-enabled synod-backup.timer) = disabled")

	// Switch to the folders of `synod init` and the settings of a new installation.
	for n := 1; n <= 3; n++ {
		r.move(operatorHost, n, forNode("/home/operator/node-1", n))
		r.run(n, "dpkg --purge synod; rm -r /etc/synod; dpkg -i "+filepath.Base(current))
		for _, prefix := range []string{"mv -T node-1", "echo SYNOD_CONFIG", "systemctl enable"} {
			r.run(n, forNode(r.find("install", prefix), n))
		}
	}
	expect("old")

	// SYNOD_DATA_DIR never switches directories, and never leads to an empty store.
	r.run(1, `echo SYNOD_DATA_DIR=/srv/synod >>/etc/default/synod; systemctl restart synod
		until journalctl -u synod | grep 'WARN.*/srv/synod.*/var/lib/synod'; do sleep 0.1; done
		systemctl stop synod; mv /var/lib/synod /srv/synod
		if systemctl start synod; then exit 1; fi
		systemctl stop synod; mv -T /srv/synod /var/lib/synod; sed -i '$d' /etc/default/synod`)

	// Move to dedicated disks, so that all further steps work on mount points.
	onAll(`systemctl reset-failed; mkdir /disk; mount --bind /disk /mnt
		echo /disk /var/lib/synod none bind >>/etc/fstab`)
	onAll(r.find("install", "systemctl stop synod"))
	onAll("mountpoint /var/lib/synod")
	expect("old")
	stopAndEmpty := "systemctl stop synod; rm -rf /var/lib/synod.old; " + r.find("backup", setAside)

	// Schedule backups.
	r.run(1, r.find("backup", "echo SYNOD_CONFIG"))
	r.run(1, r.find("backup", "systemctl start synod-backup"))
	r.run(1, r.find("backup", "systemctl enable"))
	r.run(1, `test -s /var/lib/synod-backup/synod-000001-*.db &&
		test $(stat -c %a /etc/default/synod-backup) = 600`)
	r.run(1, `echo SYNOD_DIR=/var/tmp >>/etc/default/synod-backup; systemctl start synod-backup
		test -s /var/tmp/synod-000001-*.db`)

	// Replace a disk.
	r.run(3, stopAndEmpty+" && systemctl start synod")
	r.runCommand("membership", "synod member replace 3")
	expect("old")

	// Restore a backup.
	r.runCommand("backup", "synod backup backup.db")
	r.inShell("synod put greeting lost")
	onAll(stopAndEmpty)
	r.move(operatorHost, 1, "/home/operator/backup.db")
	r.run(1, r.find("backup", "synod restore backup.db"))
	regrow()
	expect("old")

	// Recover from a survivor.
	r.inShell("synod put greeting new")
	expect("new")
	onAll("systemctl stop synod; [ $N = 1 ] || rm -r /var/lib/synod/*")
	const inspect = "synod restore --survivor /var/lib/synod --data-dir /var/lib/synod.new"
	accept := regexp.MustCompile(`--accept-loss \d+`)
	flag := accept.FindString(r.run(1, inspect+" 2>&1 || true"))
	onAll(stopAndEmpty)
	r.run(1, accept.ReplaceAllString(
		r.find("backup", "synod restore --survivor /var/lib/synod.old"), flag))
	regrow()
	expect("new")
}

func TestServiceWritesOnlyTheRecordInItsFolder(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	r := newManualRunner(t, 1, operatorHost)
	old, current := buildPackages(t)
	r.bootDebian(1)
	r.runInNamespaces(1, fmt.Sprintf("cp %s %s %s/home/operator", old, current, r.root(1)))
	run := func(line string) string {
		return r.run(1, "export SYNOD_CONFIG=admin; systemctl reset-failed; "+line)
	}
	const check = "; systemctl restart synod; until " + getGreeting + " | grep hello; do :; done"
	run("dpkg -i 99.0.0.deb; test ! -e /etc/synod; dpkg --purge synod; dpkg -i 0.0.1.deb")
	run(`synod init --cluster demo 10.0.0.1; synod serve --config node-1 &
		until synod put greeting hello; do :; done; kill $!; wait`)
	for _, prefix := range []string{"mv -T node-1", "echo SYNOD_CONFIG", "mkdir -p /var/lib"} {
		run(r.find("install", prefix))
	}
	run("rm -r /etc/synod/state" + check)

	// The program also runs in a unit of the operator's own, which may not write to the folder.
	run("grep -v ^ReadWritePaths /usr/lib/systemd/system/synod.service " +
		">/etc/systemd/system/synod.service; dpkg -i 99.0.0.deb" + check)
	run("until [ $(journalctl -u synod | grep -c 'cannot record') = 2 ]; do sleep 0.1; done")
	run("rm /etc/systemd/system/synod.service; systemctl daemon-reload" + check)
	run(`grep /var/lib/synod /etc/synod/state/node-1.json
		! nsenter -m -t $(systemctl show -P MainPID synod) touch /etc/synod/synod.yaml`)

	run("systemctl stop synod; mv /var/lib/synod /unmounted; ! systemctl start synod")
	run("systemctl stop synod; mv -T /unmounted /var/lib/synod" + check)

	run(strings.Join(shellLines(r.section("deploy", "Before production")), "\n"))
	for _, prefix := range []string{"echo SYNOD_CONFIG", "synod ctl user add",
		"synod ctl user grant-role", "systemctl start synod-backup"} {
		run(r.find("backup", prefix))
	}
	run("test -s /var/lib/synod-backup/*.db; dpkg --force-confold -i 0.0.1.deb" + check)
}

func TestOnlyANewInstallationCompactsAndReplacesDisks(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	r := newManualRunner(t, 1, operatorHost)
	old, current := buildPackages(t)
	r.bootDebian(1)
	r.runInNamespaces(1, fmt.Sprintf("cp %s %s %s/home/operator", old, current, r.root(1)))
	const (
		on      = "SYNOD_AUTO_COMPACTION_RETENTION_DEFAULT=24h\nSYNOD_AUTO_REPLACE_DEFAULT=5m\n"
		install = "dpkg -i 99.0.0.deb"
	)
	for _, step := range []struct{ commands, settings string }{
		{install, on},
		{"dpkg -i 0.0.1.deb", on}, // a downgraded node still starts
		{install, on},
		{"dpkg --remove synod; " + install, on},
		{"dpkg --purge synod; " + install, ""}, // the data is still there
		{"dpkg --purge synod; dpkg -i 0.0.1.deb", ""},
		// Without any data, only dpkg knows that these are not new installations.
		{"systemctl stop synod; rm -r /var/lib/synod; " + install, ""},
		{"dpkg --remove synod; rm -r /var/lib/synod; " + install, ""},
	} {
		r.run(1, "set -e; "+step.commands+"; systemctl reset-failed; systemctl restart synod")
		require.Equal(t, step.settings, r.run(1, `tr '\0' '\n' \
			</proc/$(systemctl show -P MainPID synod)/environ | sed -n /^SYNOD_AUTO/p | sort`),
			step.commands)
	}
}

// shell runs a script in the root of the repository.
func shell(t *testing.T, script string, args ...string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "bash", append([]string{"-ec", script, "-"}, args...)...)
	c.Dir = "../../.."
	out, err := c.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// buildPackages builds the Debian packages of the previous release and of the current code, each
// from its own packaging files, but with empty documentation.
func buildPackages(t *testing.T) (old, current string) {
	dir := t.TempDir()
	shell(t, `mkdir -p "$1"/{"$4",99.0.0}/bin/package/stage/{man/man1,completion}
		git archive "$2" .ci/package | tar -xC "$1/$4"
		cp "$3" "$1/$4/bin/package/stage/synod"
		cp -r --parents .ci/package "$1/99.0.0"
		export CGO_ENABLED=0
		go build -pgo=off -o "$1/99.0.0/bin/package/stage/" ./native/synod
		go build -modfile=.ci/package/tools.mod -o "$1/" github.com/goreleaser/nfpm/v2/cmd/nfpm
		for version in "$4" 99.0.0; do
			cd "$1/$version/bin/package/stage"
			cp ../../../.ci/package/{synod*,nfpm.yaml} .
			sed -i 's/compression: xz/compression: none/' nfpm.yaml
			touch LICENSES man/man1/synod.1 completion/synod.{bash,zsh,fish}
			ARCH=$(go env GOARCH) VERSION=$version "$1/nfpm" package --target "$1/$version.deb"
		done`, dir, testenv.Previous(t).Commit, previousRelease(t), "0.0.1")
	return filepath.Join(dir, "0.0.1.deb"), filepath.Join(dir, "99.0.0.deb")
}

// bootScript runs systemd in the directory $1. Each container needs a control group of its own,
// which the script creates below the current one and removes afterwards.
const bootScript = `groups=()
for pair in name=systemd:systemd :unified :.; do
	own=/sys/fs/cgroup/${pair#*:}$(sed -n "s/^[0-9]*:${pair%:*}://p" /proc/self/cgroup)
	[ ! -e "$own/cgroup.procs" ] || groups+=("$own/synod-test-$$")
done
mkdir "${groups[@]}"
(
	for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done
	echo $BASHPID >"$1.pid"
	exec systemd-nspawn --quiet --boot --register=no --keep-unit --link-journal=no \
		--resolv-conf=off --machine "synod-$$" --directory "$1" systemd.unit=basic.target
)
find "${groups[@]}" -depth -type d -delete`

// bootDebian replaces the files of some hosts with a minimal Debian system, and boots it. Their
// commands then run in that container. SYNOD_DEBIAN may name a system that is already installed.
func (h *hosts) bootDebian(numbers ...int) {
	t, system := h.t, os.Getenv("SYNOD_DEBIAN")
	testenv.Program(t, "systemd-nspawn")
	if system == "" {
		system = filepath.Join(t.TempDir(), "debian")
		shell(t, `"$1" --variant=essential --include=systemd,passwd,mount "" "$2" \
			/etc/apt/sources.list.d/debian.sources`, testenv.Program(t, "mmdebstrap"), system)
	}
	for _, n := range numbers {
		root := h.root(n)
		h.runInNamespaces(n,
			fmt.Sprintf("umount -R %s; cp -aT %s %[1]s; mkdir %[1]s/home/operator", root,
				system))
		c := exec.Command("nsenter", "-t", fmt.Sprint(h.namespacePIDs[n]), "-n", "-m", "bash", "-c",
			bootScript, "-", root)
		log := new(syncBuffer)
		c.Stdout, c.Stderr = log, log
		require.NoError(t, c.Start())
		init := 0
		require.Eventually(t, func() bool {
			out, _ := exec.Command("pgrep", "-x", "systemd", "-P", firstLine(root+".pid")).Output()
			init, _ = strconv.Atoi(strings.TrimSpace(string(out)))
			return init != 0
		}, waitLimit, 100*time.Millisecond, "systemd does not start: %s", log)
		h.systemdPIDs[n] = init
		t.Cleanup(func() {
			if t.Failed() {
				args := append(h.commandPrefix(n), "journalctl", "-n", "40", "-u", "synod*")
				out, _ := exec.Command(args[0], args[1:]...).CombinedOutput()
				t.Logf("host %d:\n%s", n, out)
			}
			_ = syscall.Kill(init, syscall.SIGKILL)
			_ = c.Wait()
		})
		h.run(n, "until systemctl is-active basic.target; do sleep 0.1; done")
	}
}

// firstLine returns the first line of a file, or "" if it does not exist yet.
func firstLine(name string) string {
	text, _ := os.ReadFile(name)
	line, _, _ := strings.Cut(string(text), "\n")
	return line
}
