package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/synodlab/synod/native/bench/internal/netns"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A setup is the set of ways in which a cluster differs from three nodes with default settings.
type setup int

const (
	withTLS setup = 1 << iota
	withPasswords
	withFiveNodes
	withWitness        // in place of the third node; it needs TLS
	withPreviousLeader // node 1 runs the previous release, and leads
	withAutoReplace
	withSmallDisks
	withSmallQuota // and automatic compaction
	withExt4       // on a loop device
	withXFS        // likewise
)

// has reports whether s includes any of the options.
func (s setup) has(options setup) bool { return s&options != 0 }

func (s setup) flags(system string) (flags []string) {
	if s.has(withPasswords) {
		flags = append(flags, "--bcrypt-cost", "4") // Dozens of clients log in.
	}
	if s.has(withAutoReplace) && system == "synod" {
		flags = append(flags, "--auto-replace", "5s")
	}
	if s.has(withSmallQuota) {
		flags = append(flags, "--quota-backend-bytes", strconv.Itoa(4<<20),
			"--auto-compaction-retention", "2s")
	}
	return flags
}

// startOnHosts starts the cluster with each node in its own network namespace. The program synod
// issues the certificates. Call stop afterwards, even if startOnHosts fails.
func (x *cluster) startOnHosts(ctx context.Context, s setup, synod string) error {
	x.topology, x.Flags = ownHosts, s.flags(x.Name)
	if err := x.createHosts(s); err != nil {
		return err
	}
	if s.has(withTLS) {
		if err := x.issueCertificates(ctx, synod); err != nil {
			return err
		}
	}
	if s.has(withWitness) {
		x.WitnessSecret = filepath.Join(x.Dir, "secret")
		secret := []byte(rand.Text() + rand.Text())
		if err := os.WriteFile(x.WitnessSecret, secret, 0o600); err != nil {
			return err
		}
	}
	if err := x.start(ctx); err != nil {
		return err
	}
	if s.has(withWitness) {
		err := runCommand(ctx, synod, append(x.ClientFlags(), "member", "add", "3", "--wait", "1m",
			"--witness", "wss://"+x.Link(2)+"/faults", "--endpoint", x.Endpoint(0))...)
		if err != nil {
			return err
		}
	}
	if s.has(withPasswords) {
		return x.enablePasswords(ctx)
	}
	return nil
}

func (x *cluster) createHosts(s setup) (err error) {
	size := servers.Nodes
	if s.has(withFiveNodes) {
		size = 5
	}
	if err := os.MkdirAll(x.Dir, 0o700); err != nil {
		return err
	}
	if x.network, err = netns.New(x.Dir, size); err != nil {
		return err
	}
	for i, h := range x.network.Hosts {
		x.Hosts = append(x.Hosts,
			servers.Host{Name: h.Name, ClientIP: h.ClientIP, Prefix: h.Prefix()})
		if s.has(withExt4 | withXFS) {
			err = errors.Join(err, x.mountDevice(i, s))
		}
		if s.has(withSmallDisks) {
			// etcd preallocates two log files of 64 MB.
			err = errors.Join(err, h.Shell(
				`mkdir "$1"; mount -t tmpfs -o size=192m,mode=700 tmpfs "$1"`, x.DataDir(i)))
		}
	}
	return err
}

// issueCertificates issues certificates that name each host, but not its peer address, as in
// Kubernetes.
func (x *cluster) issueCertificates(ctx context.Context, synod string) error {
	x.Certs = filepath.Join(x.Dir, "certs")
	commands := [][]string{{"cert", "ca"}, {"cert", "client", "client"}}
	for i, h := range x.Hosts {
		commands = append(commands,
			[]string{"cert", "node", strconv.Itoa(i + 1), h.Name, h.ClientIP})
	}
	for _, args := range commands {
		if err := runCommand(ctx, synod, append(args, "--dir", x.Certs)...); err != nil {
			return err
		}
	}
	return nil
}

func (x *cluster) enablePasswords(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, nodeWaitTimeout)
	defer cancel()
	x.Password = rand.Text()
	_, addErr := x.Clients[0].UserAdd(ctx, "root", x.Password)
	_, grantErr := x.Clients[0].UserGrantRole(ctx, "root", "root")
	_, enableErr := x.Clients[0].AuthEnable(ctx)
	if err := errors.Join(addErr, grantErr, enableErr); err != nil {
		return fmt.Errorf("enabling authentication: %w", err)
	}
	for i := range x.Size() {
		if err := x.Connect(i); err != nil {
			return err
		}
	}
	return nil
}

func runCommand(ctx context.Context, program string, args ...string) error {
	if out, err := exec.CommandContext(ctx, program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %v: %w: %s", program, args, err, out)
	}
	return nil
}
