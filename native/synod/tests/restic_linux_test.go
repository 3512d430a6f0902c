package tests

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestDocumentedUploadsToS3Work follows the manual in a Debian container that runs systemd. The
// operator's host serves the bucket.
func TestDocumentedUploadsToS3Work(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	restic := testenv.Program(t, "../../../bin/restic/bin/restic")
	rclone := testenv.Program(t, "../../../bin/restic/bin/rclone")
	r := newManualRunner(t, 1, operatorHost)
	_, current := buildPackages(t)
	r.bootDebian(1)
	r.runInNamespaces(1, `cp "$1" "$3/home/operator"; cp "$2" "$3/usr/local/bin"`,
		current, restic, r.root(1))
	r.runInNamespaces(operatorHost, `cp "$1" "$2/usr/local/bin"`, rclone, r.root(operatorHost))
	const bucketHost = "10.0.0.100:9000"
	r.run(operatorHost, "mkdir s3")
	r.start(operatorHost, "rclone serve s3 s3 --auth-key my-key,my-secret --addr "+bucketHost+" 2>&1")
	r.retryCommand("curl -s " + bucketHost)

	// Start a node with authentication, and prepare its hourly backups.
	r.run(1, "dpkg -i 99.0.0.deb; synod init --cluster demo 10.0.0.1")
	for _, prefix := range []string{"mv -T node-1", "echo SYNOD_CONFIG", "systemctl enable"} {
		r.run(1, r.find("install", prefix))
	}
	asAdmin := func(line string) string { return r.run(1, "export SYNOD_CONFIG=admin; "+line) }
	asAdmin(`until synod put greeting old; do sleep 0.1; done
		synod ctl user add root --no-password; synod ctl auth enable`)
	for _, prefix := range []string{"echo SYNOD_CONFIG", "synod ctl user add", "synod ctl user grant"} {
		asAdmin(r.find("backup", prefix))
	}

	recipe := strings.NewReplacer("\n   ", "\n", "https://s3.us-east-1.amazonaws.com",
		"http://"+bucketHost).Replace(r.section("backup", "Uploading backups to S3"))
	require.Contains(t, recipe, bucketHost)
	for _, file := range regexp.MustCompile("(?s)```ini\n# (.*?)\n(.*?)```").
		FindAllStringSubmatch(recipe, -1) {
		r.run(1, fmt.Sprintf("cat >%s <<'END'\n%sEND", file[1], file[2]))
	}
	withRestic := func(line string) string { return r.run(1, r.find("backup", "set -a")+"\n"+line) }
	numSnapshots := func() int {
		var all []any
		require.NoError(t, json.Unmarshal([]byte(withRestic("restic snapshots --json")), &all))
		return len(all)
	}
	const upload = "systemctl start synod-upload"
	check := r.find("backup", "test -n")
	for _, prefix := range []string{"chmod 600", "restic init", upload, check} {
		withRestic(r.find("backup", prefix))
	}

	// The timer uploads again within a minute.
	r.run(1, "rm /var/cache/synod-upload/succeeded; sleep 30")
	r.run(1, "until "+check+"; do sleep 0.5; done; systemctl stop synod-upload.timer")

	// Of three old backups from one hour, the middle one is pruned.
	withRestic(`for minute in 01 02 03; do
		echo old | restic backup --stdin --stdin-filename synod.db --time "2020-01-01 00:$minute:00"
	done`)
	asAdmin("synod put greeting hello")
	r.run(1, "touch -d '2 hours ago' /var/cache/synod-upload/pruned; "+upload)
	require.NotContains(t, withRestic("restic snapshots"), "2020-01-01 00:02")

	// A backup that fails halfway or at once stores nothing, and the check reports that.
	before := numSnapshots()
	r.run(1, "touch -d '20 minutes ago' /var/cache/synod-upload/succeeded")
	r.run(1, `printf '#!/bin/bash\nset -o pipefail\n/usr/bin/synod "$@" | head -c 9999\n' >cut
		install cut /usr/local/bin/synod`)
	asAdmin("/usr/bin/synod bench --total 100 --keys 100 --value-bytes 4000 --keep")
	r.run(1, "! "+upload)
	r.run(1, "rm /usr/local/bin/synod; systemctl stop synod; ! "+upload)
	r.run(1, "! "+check)
	require.Equal(t, before, numSnapshots())

	// Only the bucket survives.
	r.run(1, "rm -r admin /etc/synod /var/lib/synod /var/cache/synod-upload")
	withRestic(r.find("backup", "restic restore") + "; mv synod.db backup.db")
	r.run(1, "synod init --cluster demo 10.0.0.1; "+r.find("install", "mv -T node-1"))
	r.run(1, r.find("backup", "synod restore backup.db")+"; "+r.find("backup", "chown"))
	r.run(1, "systemctl reset-failed; systemctl start synod")
	require.Equal(t, "hello\n", asAdmin("until "+getGreeting+" 2>err; do sleep 0.1; done"))
	r.run(1, upload+" && "+check)
}
