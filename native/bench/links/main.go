// Command links measures how long a cluster is without service when its leader is killed while
// large writes keep slow links busy: synod, and etcd on the same links.
//
//	go -C native/bench run ./links -rate 40 -delay 50ms    # or: make bench-links
//
// Each round starts three nodes of either, one cluster after the other, begins with the other one
// in the next round, and kills the leader with SIGKILL. What is printed are medians.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A shape is what the links are, and what is written.
type shape struct {
	mbit    int           // of each connection between nodes, in either direction
	delay   time.Duration // in either direction
	writers int
	bytes   int           // of each value
	load    time.Duration // before the leader is killed
}

func main() {
	rounds := flag.Int("rounds", 5, "rounds of each cluster")
	rate := flag.Int("rate", 40,
		"megabits a second of each connection between nodes, in either direction")
	delay := flag.Duration("delay", 50*time.Millisecond, "delay of the links")
	writers := flag.Int("writers", 8, "clients that write, one value after another")
	size := flag.Int("size", 512, "KiB of a value")
	load := flag.Duration("load", 8*time.Second, "how long they write before the leader is killed")
	port := flag.Int("port", 25800, "first of 20 ports of this machine")
	synod := flag.String("synod", "", "the program; none: it is built")
	etcd := flag.String("etcd", "", "the program; none: it is built")
	keep := flag.String("logs", "",
		"directory that keeps the logs of the nodes; none: they are removed")
	flag.Parse()
	s := shape{*rate, *delay, *writers, *size << 10, *load}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := compare(ctx, &s, *rounds, *port, *keep, *synod, *etcd); err != nil {
		fmt.Fprintln(os.Stderr, "links:", err)
		os.Exit(1)
	}
}

// compare runs the rounds, and prints each and the medians.
func compare(ctx context.Context, s *shape, rounds, port int, keep, synod, etcd string) error {
	if rounds < 1 || s.mbit < 1 || s.writers < 1 || s.bytes < 1 {
		return fmt.Errorf("rounds, rate, writers and size must be positive")
	}
	dir, err := os.MkdirTemp("", "links")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	contenders := []servers.Contender{{Name: "etcd", Program: etcd},
		{Name: "synod", Program: synod}}
	for i := range contenders {
		if err := build(ctx, &contenders[i], dir); err != nil {
			return err
		}
	}
	fmt.Printf("%d Mbit/s, %v, %d writers of %d KiB; without service after the leader was killed:"+
		"\n", s.mbit, s.delay, s.writers, s.bytes>>10)
	outages := make([][]time.Duration, len(contenders))
	for round := range rounds {
		for k := range contenders {
			which := (k + round) % len(contenders)
			c := &contenders[which]
			logs := filepath.Join(dir, fmt.Sprintf("%s-%d", c.Name, round))
			if keep != "" {
				logs = filepath.Join(keep, fmt.Sprintf("%s-%d", c.Name, round))
			}
			took, err := outage(ctx, c, s, port, logs)
			if err != nil {
				return fmt.Errorf("%s, round %d: %w", c.Name, round+1, err)
			}
			fmt.Printf("  round %d: %-5s %v\n", round+1, c.Name, took.Round(10*time.Millisecond))
			outages[which] = append(outages[which], took)
		}
	}
	for i, all := range outages {
		slices.Sort(all)
		fmt.Printf("%-5s %v\n", contenders[i].Name, all[len(all)/2].Round(10*time.Millisecond))
	}
	return nil
}

// build builds the program if none was named.
func build(ctx context.Context, c *servers.Contender, dir string) error {
	if c.Program != "" {
		return nil
	}
	c.Program = filepath.Join(dir, c.Name)
	cmd := exec.CommandContext(ctx, "go", "build", "-C", "../..", "-o", c.Program, "./native/synod")
	if c.Name == "etcd" {
		cmd = exec.CommandContext(ctx, "go", "build", "-o", c.Program, "go.etcd.io/etcd/server/v3")
	}
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("building %s: %w", c.Name, err)
	}
	return nil
}
