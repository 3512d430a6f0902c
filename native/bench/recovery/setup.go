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
	withNameServers
	withReplica // as a fourth node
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
func (cl *cluster) startOnHosts(ctx context.Context, s setup, synod string) error {
	cl.topology = ownHosts
	cl.Flags = s.flags(cl.Name)
	if err := cl.createHosts(s); err != nil {
		return err
	}

	if s.has(withTLS) {
		if err := cl.issueCertificates(ctx, synod); err != nil {
			return err
		}
	}
	if s.has(withWitness) {
		cl.WitnessSecret = filepath.Join(cl.Dir, "secret")
		secret := []byte(rand.Text() + rand.Text())
		if err := os.WriteFile(cl.WitnessSecret, secret, 0o600); err != nil {
			return err
		}
	}

	if err := cl.start(ctx); err != nil {
		return err
	}

	if s.has(withWitness) {
		err := runCommand(ctx, synod, append(cl.ClientFlags(), "member", "add", "3", "--wait", "1m",
			"--witness", "wss://"+cl.Link(2)+"/faults", "--endpoint", cl.Endpoint(0))...)
		if err != nil {
			return err
		}
	}
	if s.has(withPasswords) {
		return cl.enablePasswords(ctx)
	}
	return nil
}

func (cl *cluster) createHosts(s setup) (err error) {
	size := servers.Nodes
	if s.has(withFiveNodes) {
		size = 5
	}
	if s.has(withReplica) {
		cl.LastIsReplica = true
		size++
	}

	if err := os.MkdirAll(cl.Dir, 0o700); err != nil {
		return err
	}
	if cl.network, err = netns.New(cl.Dir, size); err != nil {
		return err
	}
	if s.has(withNameServers) {
		if cl.firstNameServer, err = cl.network.UseNameServers(); err != nil {
			return err
		}
	}

	for i, h := range cl.network.Hosts {
		cl.Hosts = append(cl.Hosts,
			servers.Host{Name: h.Name, ClientIP: h.ClientIP, Prefix: h.Prefix()})
		if s.has(withExt4 | withXFS) {
			err = errors.Join(err, cl.mountDevice(i, s))
		}
		if s.has(withSmallDisks) {
			// etcd preallocates two log files of 64 MB.
			err = errors.Join(err, h.Shell(
				`mkdir "$1"; mount -t tmpfs -o size=192m,mode=700 tmpfs "$1"`, cl.DataDir(i)))
		}
	}
	return err
}

// issueCertificates issues certificates that name each host, but not its peer address, as in
// Kubernetes.
func (cl *cluster) issueCertificates(ctx context.Context, synod string) error {
	cl.Certs = filepath.Join(cl.Dir, "certs")
	commands := [][]string{{"cert", "ca"}, {"cert", "client", "client"}}
	for i, h := range cl.Hosts {
		commands = append(commands,
			[]string{"cert", "node", strconv.Itoa(i + 1), h.Name, h.ClientIP})
	}
	for _, args := range commands {
		if err := runCommand(ctx, synod, append(args, "--dir", cl.Certs)...); err != nil {
			return err
		}
	}
	return nil
}

func (cl *cluster) enablePasswords(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, nodeWaitTimeout)
	defer cancel()
	cl.Password = rand.Text()
	_, addErr := cl.Clients[0].UserAdd(ctx, "root", cl.Password)
	_, grantErr := cl.Clients[0].UserGrantRole(ctx, "root", "root")
	_, enableErr := cl.Clients[0].AuthEnable(ctx)
	if err := errors.Join(addErr, grantErr, enableErr); err != nil {
		return fmt.Errorf("enabling authentication: %w", err)
	}
	for i := range cl.Size() {
		if err := cl.Connect(i); err != nil {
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
