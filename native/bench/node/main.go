// Command node measures a cluster of three beside one of etcd 3.7, on this machine and its disk:
// puts and reads through gRPC with etcd's own benchmark tool, puts through /kv, and a large state.
//
//	make bench-node
//
// Both clusters take each load in turn, and the other one begins in the next round. What is printed
// are medians; a ratio is the median of the rounds' ratios. It needs Linux.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// bench is what the flags say, and the programs.
type bench struct {
	rounds, keys, port int
	dir                string
	synod, etcd, tool  string
	tls                string // off, on or both
	certs              string // the directory of the certificates, while TLS is measured
}

func main() {
	var b bench
	flag.IntVar(&b.rounds, "rounds", 5, "rounds of each load; 0: none")
	flag.IntVar(&b.keys, "keys", 1_000_000, "keys of the large state; 0: none")
	flag.IntVar(&b.port, "port", 25900, "first of 20 ports of this machine")
	flag.StringVar(&b.dir, "dir", "../../bin", "directory on the disk that is to be used")
	flag.StringVar(&b.synod, "synod", "../../bin/synod", "the program")
	flag.StringVar(&b.tls, "tls", "both", "whether the loads use TLS: off, on or both")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := b.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "node:", err)
		os.Exit(1)
	}
}

func (b *bench) run(ctx context.Context) (err error) {
	if b.dir, err = os.MkdirTemp(b.dir, "bench-node"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	b.etcd, b.tool = filepath.Join(b.dir, "server"), filepath.Join(b.dir, "benchmark")
	// They have a module file of their own: all else here is built with etcd 3.6.
	_, err = output(ctx, "go", "build", "-modfile=node/etcd.mod", "-o", b.dir, "tool")
	if err == nil && b.rounds > 0 && b.tls != "on" {
		fmt.Println("without TLS")
		err = b.compareLoads(ctx)
	}
	if err == nil && b.rounds > 0 && b.tls != "off" {
		fmt.Println("with mutual TLS, for clients and peers")
		err = b.compareWithTLS(ctx)
	}
	if err == nil && b.keys > 0 {
		err = b.compareLarge(ctx)
	}
	return err
}

func (b *bench) compareWithTLS(ctx context.Context) error {
	b.certs = filepath.Join(b.dir, "certs")
	defer func() { b.certs = "" }()
	if _, err := output(ctx, b.synod, "cert", "cluster", "--dir", b.certs, "--peers",
		"1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3"); err != nil {
		return err
	}
	return b.compareLoads(ctx)
}

// The contenders, as they are numbered in pairs.
const etcd, synod = 0, 1

// with calls use with a new cluster of a contender.
func (b *bench) with(ctx context.Context, which int, use func(*servers.Cluster) error) error {
	c := [...]servers.Contender{etcd: {Name: "etcd", Program: b.etcd},
		synod: {Name: "synod", Program: b.synod}}[which]
	x := &servers.Cluster{Contender: c, Dir: filepath.Join(b.dir, c.Name), Port: b.port + 10*which,
		Certs: b.certs}
	defer os.RemoveAll(x.Dir)
	defer x.Stop()
	if err := x.Start(ctx); err != nil {
		return fmt.Errorf("starting %s: %w", c.Name, err)
	}
	return use(x)
}

func output(ctx context.Context, program string, args ...string) ([]byte, error) {
	out, err := exec.CommandContext(ctx, program, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w: %s", program, err, exit.Stderr)
	}
	return out, err
}

// goal bounds a figure from below or from above. The zero value is none.
type goal struct{ least, most float64 }

// judge writes a figure beside its goal.
func (g goal) judge(figure float64) string {
	text := fmt.Sprintf("%.3g", figure)
	if g.least > 0 {
		text += fmt.Sprintf(" (≥ %g)", g.least)
	} else if g.most > 0 {
		text += fmt.Sprintf(" (≤ %g)", g.most)
	}
	if figure < g.least || g.most > 0 && figure > g.most {
		text += " MISSED"
	}
	return text
}
