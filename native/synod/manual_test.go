package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// operator is the number of the host on which the commands of clients are typed.
const operator = 100

// reader is somebody who follows native/README.md by the letter.
type reader struct {
	*hosts
	commands []string
	nodes    map[int]*service
}

func newReader(t *testing.T, numbers ...int) *reader {
	tool := etcdctl(t)
	r := &reader{hosts: newHosts(t, numbers...), nodes: map[int]*service{},
		commands: readManual(t, "../README.md")}
	r.install(tool)
	return r
}

// says returns the one command of the manual that begins so.
func (r *reader) says(begin string) string {
	r.t.Helper()
	var found []string
	for _, c := range r.commands {
		if strings.HasPrefix(c, begin) {
			found = append(found, c)
		}
	}
	require.Len(r.t, found, 1, "native/README.md has one command that begins with %q", begin)
	return found[0]
}

// clientFlags are those that the manual says it leaves out.
var clientFlags = []string{
	"SYNOD_CACERT=certs/ca.crt", "SYNOD_CERT=certs/client.crt", "SYNOD_KEY=certs/client.key",
	"ETCDCTL_CACERT=certs/ca.crt", "ETCDCTL_CERT=certs/client.crt",
	"ETCDCTL_KEY=certs/client.key",
}

// types runs a command of the manual, or what it becomes, where clients are.
func (r *reader) types(begin string, instead ...string) string {
	r.t.Helper()
	line := strings.NewReplacer(instead...).Replace(r.says(begin))
	if strings.Contains(line, "--cacert") { // etcdctl refuses what is said twice
		return r.on(operator, line)
	}
	return r.on(operator, line, clientFlags...)
}

// forNode turns a command for node 1 into that for another one.
func forNode(line string, number int, host int) string {
	n := fmt.Sprint(number)
	line = strings.NewReplacer("--node 1", "--node "+n, "node-1", "node-"+n,
		"listen 10.0.0.1:", fmt.Sprintf("listen 10.0.0.%d:", host)).Replace(line)
	if host != number {
		line = strings.ReplaceAll(line, fmt.Sprintf("%d=10.0.0.%d:", number, number),
			fmt.Sprintf("%d=10.0.0.%d:", number, host))
	}
	return line
}

// serve starts a node as step 4 says.
func (r *reader) serve(number, host int, instead ...string) {
	r.t.Helper()
	line := strings.NewReplacer(instead...).Replace(r.says("synod serve --node 1 --data-dir /var"))
	r.nodes[number] = r.start(host, forNode(line, number, host))
}

// waits repeats a line where clients are until it succeeds.
func (r *reader) waits(line string) string {
	r.t.Helper()
	return r.on(operator, "until "+line+" 2>err; do sleep 0.1; done")
}

const (
	// The command that asks a node for its health, as the manual's steps for an upgrade do.
	askHealth   = "curl -fsk https://10.0.0.%d:2381/healthz"
	getGreeting = "etcdctl --endpoints https://10.0.0.1:2379 get greeting --print-value-only"
)

// TestTheManualIsFollowedByTheLetter sets up, repairs, moves, backs up and restores a cluster of
// three machines by the commands of native/README.md.
func TestTheManualIsFollowedByTheLetter(t *testing.T) {
	if testing.Short() {
		t.Skip("it makes hosts")
	}
	t.Parallel()
	r := newReader(t, 1, 2, 3, 5, operator)

	// Across machines
	for n := 1; n <= 3; n++ {
		r.types("scp synod 10.0.0.1:", "10.0.0.1", fmt.Sprintf("10.0.0.%d", n))
	}
	r.types("synod cert cluster --cluster demo --peers 1=10")
	for n := 1; n <= 3; n++ {
		to := []string{"10.0.0.1", fmt.Sprintf("10.0.0.%d", n), "node-1", fmt.Sprint("node-", n)}
		r.types("ssh 10.0.0.1 mkdir", to...)
		r.types("scp certs/ca.crt certs/node-1.crt", to...)
	}
	for n := 1; n <= 3; n++ {
		r.serve(n, n)
	}
	for n := 1; n <= 3; n++ {
		r.waits(fmt.Sprintf(askHealth, n))
	}
	require.Contains(t, r.types("synod status --endpoint"), "healthy")
	require.Equal(t, "OK\n", r.types("etcdctl --endpoints https://10.0.0.1:2379,"))

	// Replace a disk
	r.nodes[3].stop()
	r.on(3, "rm -r /var/lib/synod")
	r.serve(3, 3)
	r.types("synod member replace 3")
	r.waits(fmt.Sprintf(askHealth, 3))

	// Change an address: node 3 moves to another machine.
	r.nodes[3].stop()
	for _, path := range []string{"/var/lib/synod", "/etc/synod", "/usr/local/bin/synod"} {
		r.move(3, 5, path)
	}
	r.serve(3, 5)
	r.waits(fmt.Sprintf(askHealth, 5))
	require.Contains(t, r.on(operator, "synod member list --endpoint 10.0.0.1:2379",
		clientFlags...), "10.0.0.5:2380")

	// Back up, and restore on empty disks
	r.types("etcdctl --endpoints 10.0.0.1:2379 snapshot save", "10.0.0.1", "https://10.0.0.1")
	r.on(operator, "etcdctl --endpoints https://10.0.0.1:2379 put greeting lost", clientFlags...)
	for n, host := range map[int]int{1: 1, 2: 2, 3: 5} {
		r.nodes[n].stop()
		r.on(host, "rm -r /var/lib/synod")
	}
	r.move(operator, 1, "/home/operator/backup.db")
	r.on(1, r.says("synod restore backup.db --data-dir /var/lib/synod --node 1"))
	r.serve(1, 1)
	r.serve(2, 2)
	r.serve(3, 5)
	r.types("synod member add 2")
	r.types("synod member add 3 --endpoint")
	require.Equal(t, "hello\n", r.on(operator, getGreeting, clientFlags...))
	for _, d := range r.nodes {
		d.stop()
	}
}

// TestTheManualUpgradesAReleasedClusterAndGoesBack follows the steps for an upgrade, and back.
func TestTheManualUpgradesAReleasedClusterAndGoesBack(t *testing.T) {
	if testing.Short() {
		t.Skip("it makes hosts, and builds another program")
	}
	t.Parallel()
	old := buildReleased(t, releases[0])
	r := newReader(t, 1, 2, 3, operator)
	// The released program knows no certificates.
	withoutTLS := []string{"--trusted-ca-file /etc/synod/ca.crt", "", "--cert-file", "--insecure #"}
	program := func(n int, of string) {
		r.on(n, "cp --remove-destination "+of+" /usr/local/bin/synod")
	}
	health := func(n int) string { return fmt.Sprintf("curl -fs http://10.0.0.%d:2381/healthz", n) }
	for n := 1; n <= 3; n++ {
		program(n, old)
		r.serve(n, n, withoutTLS...)
	}
	r.waits("etcdctl --endpoints 10.0.0.1:2379 put written 0")
	for round, of := range []string{os.Args[0], old} {
		for n := 1; n <= 3; n++ {
			program(n, of)
			r.nodes[n].stop()
			r.serve(n, n, withoutTLS...)
			require.Contains(t, r.waits(health(n)), "ok")
			written := fmt.Sprint(round*3 + n)
			require.Equal(t, "OK\n", r.on(operator, "etcdctl --endpoints 10.0.0.1:2379,"+
				"10.0.0.2:2379,10.0.0.3:2379 put written "+written))
			require.Equal(t, written+"\n", r.on(operator, fmt.Sprintf(
				"etcdctl --endpoints 10.0.0.%d:2379 get written --print-value-only", n)))
		}
	}
}

// install puts the programs where the manual expects them, and has ssh and scp reach the hosts by
// their namespaces.
func (r *reader) install(etcdctl string) {
	r.on(operator, fmt.Sprintf("cp %s synod; cp synod /usr/local/bin; cp %s /usr/local/bin/etcdctl",
		os.Args[0], etcdctl))
	enter := "case ${1##*.} in\n"
	for n := range r.spaces {
		enter += fmt.Sprintf("%d) enter='%s' ;;\n", n, strings.Join(r.enter(n), " "))
	}
	enter += "esac\nshift\n"
	for name, script := range map[string]string{
		"ssh": enter + `exec $enter "$@"`,
		"scp": `to=${!#}` + "\n" + `tar --transform 's|.*/||' -cf - "${@:1:$#-1}" |` +
			` ssh "${to%%:*}" tar -C "${to#*:}" -xf -`,
	} {
		c := r.command(r.t.Context(), operator, fmt.Sprintf(
			"cat > /usr/local/bin/%s; chmod +x /usr/local/bin/%[1]s", name))
		c.Stdin = strings.NewReader("#!/bin/bash\n" + script + "\n")
		require.NoError(r.t, c.Run())
	}
}
