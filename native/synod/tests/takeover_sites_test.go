package tests

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	replicaHost = 4
	spareHost   = 5

	takeOverCommand = "synod take-over --config /etc/synod --data-dir /var/lib/synod --yes"
	oldEndpoints    = " --endpoint 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379"
	atNewSite       = " --endpoint 10.0.0.4:2379"
	stopReport      = "has stopped serving, because replica 4 at 10.0.0.4:2380 has taken over"
)

// twoSites is a cluster with TLS, whose voters are on hosts 1 to 3, and whose replica is on host 4.
type twoSites struct{ *manualRunner }

func newTwoSites(t *testing.T) twoSites {
	s := twoSites{newManualRunner(t, 1, 2, 3, replicaHost, spareHost, operatorHost)}
	s.deploy()
	s.awaitInShell("synod put greeting hello")
	s.addReplica(replicaHost)
	return s
}

// addReplica adds a replica whose number is that of its host.
func (s twoSites) addReplica(n int) {
	s.inShell(fmt.Sprintf("synod init --add --replica 10.0.0.%d; scp -r node-%[1]d 10.0.0.%[1]d:", n))
	s.run(n, forNode("mv node-1 /etc/synod", n))
	s.serve(n, n)
	s.awaitRecord(n)
}

// awaitRecord waits until a running replica has stored the cluster's record of it.
func (r *manualRunner) awaitRecord(host int) {
	r.run(host, `until grep -qs '"kind":"replica"' /var/lib/synod/log-* && test -s /var/lib/synod/RECENCY
		do sleep 0.1; done`)
	r.awaitInShell(fmt.Sprintf("synod put up 1 --endpoint 10.0.0.%d:2379", host))
}

func (s twoSites) signal(signal syscall.Signal, numbers ...int) {
	for _, n := range numbers {
		require.NoError(s.t, s.nodes[n].cmd.Process.Signal(signal))
	}
}

func (s twoSites) kill(numbers ...int) {
	s.signal(syscall.SIGKILL, numbers...)
	for _, n := range numbers {
		_ = s.nodes[n].cmd.Wait()
	}
}

func (s twoSites) startOn(numbers ...int) {
	for _, n := range numbers {
		s.serve(n, n)
	}
}

// cut drops the packets between a host and some others, and returns a function that undoes that.
func (s twoSites) cut(host int, others ...int) (heal func()) {
	routes := func(action string) {
		for _, other := range others {
			s.run(host, fmt.Sprintf("ip route %s blackhole 10.0.0.%d", action, other))
			s.run(other, fmt.Sprintf("ip route %s blackhole 10.0.0.%d", action, host))
		}
	}
	routes("add")
	return func() { routes("del") }
}

// takeOver lets the running replica take over, and writes to the new cluster.
func (s twoSites) takeOver() {
	s.nodes[replicaHost].stop()
	require.Contains(s.t, s.run(replicaHost, takeOverCommand), "WILL STOP SERVING")
	s.startOn(replicaHost)
	s.awaitInShell("synod put greeting new" + atNewSite)
}

func (s twoSites) loseMainSite() {
	s.kill(1, 2, 3)
	s.takeOver()
}

// requireStopped waits until the nodes report the take-over, and checks that they serve nothing.
func (s twoSites) requireStopped(numbers ...int) {
	for _, n := range numbers {
		s.retryCommand(fmt.Sprintf("curl -sk https://10.0.0.%d:2381/healthz | grep -qF '%s'", n, stopReport))
		for _, request := range []string{"put greeting old", "get greeting --consistency s", "ctl lock job -- true"} {
			name, rest, _ := strings.Cut(request, " ")
			s.inShell(fmt.Sprintf("! timeout 3 synod %s --endpoint 10.0.0.%d:2379 %s 2>err", name, n, rest))
		}
	}
}

func (s twoSites) requireServing(numbers ...int) {
	for _, n := range numbers {
		s.awaitInShell(fmt.Sprintf("synod put probe 1 --endpoint 10.0.0.%d:2379 2>err", n))
	}
}

func (s twoSites) requireNeverStopped(numbers ...int) {
	s.requireServing(numbers...)
	for _, n := range numbers {
		require.NotContains(s.t, s.nodes[n].log.String(), "has stopped serving")
	}
}

func (s twoSites) requireNewSiteIsHealthy() {
	s.awaitInShell("synod status" + atNewSite)
	require.Equal(s.t, "new\n", s.inShell(getGreeting+atNewSite))
}

// requireSparesNewSite checks that a report advises nothing that would destroy node 4.
func requireSparesNewSite(t *testing.T, report string) {
	for _, advice := range []string{"move its data", "member replace 4"} {
		require.NotContains(t, report, advice)
	}
}

// addVoter adds a voter to the new cluster, on a host that has no folder and no data.
func (s twoSites) addVoter(number, host int) {
	s.startNewNode(number, host)
	s.inShell(fmt.Sprintf("synod member add %d --wait 50s", number))
}

func (s twoSites) startNewNode(number, host int) {
	s.inShell(fmt.Sprintf("synod init --add 10.0.0.%d; scp -r node-%d 10.0.0.%[1]d:", host, number))
	s.run(host, forNode("mv node-1 /etc/synod", number))
	s.serve(number, host)
}

// copyReplicaTo gives another host a copy of the replica, with its own address in the settings.
func (s twoSites) copyReplicaTo(host int) {
	s.nodes[replicaHost].stop()
	s.inShell(fmt.Sprintf("ssh 10.0.0.4 tar -C / -cf - etc/synod var/lib/synod | ssh 10.0.0.%d tar -C / -xf -", host))
	s.run(host, fmt.Sprintf("sed -i s/10.0.0.4/10.0.0.%d/ /etc/synod/synod.yaml", host))
	s.startOn(replicaHost)
}
