package rsm_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/synodlab/synod/native/rsm"
)

type counter struct{ total int }

func (c *counter) Apply(slot uint64, command []byte) []byte {
	n, _ := strconv.Atoi(string(command)) // anything but a number adds nothing
	c.total += n
	return []byte(strconv.Itoa(c.total))
}

func (c *counter) Snapshot() io.WriterTo { return strings.NewReader(strconv.Itoa(c.total)) }

func (c *counter) Restore(r io.Reader) error {
	_, err := fmt.Fscan(r, &c.total)
	return err
}

func addFive(ctx context.Context, dir string) error {
	c := new(counter)
	group, err := rsm.Open(rsm.Config{Dir: dir}, c)
	if err != nil {
		return err
	}
	defer group.Close()

	if _, err := group.Do(ctx, []byte("5")); err != nil {
		return err
	}
	return group.Read(ctx, func() { fmt.Println(c.total) })
}

// A group of one node keeps its state across restarts.
func Example() {
	dir, err := os.MkdirTemp("", "counter")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	for range 2 {
		if err := addFive(context.Background(), dir); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// 5
	// 10
}

// This is node 1 of three. The other two differ only in Dir and Node.
func ExampleOpen() {
	group, err := rsm.Open(rsm.Config{
		Dir:    "data-1",
		Node:   1,
		Peers:  map[int]string{1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003"},
		Logger: slog.Default(),
	}, new(counter))
	if err != nil {
		log.Fatal(err)
	}
	defer group.Close()
}

// Three nodes run in one process on free ports, as they might in a test.
func ExampleConfig_listener() {
	check := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp("", "counter")
	check(err)
	defer os.RemoveAll(dir)

	listeners, peers := map[int]net.Listener{}, map[int]string{}
	for node := 1; node <= 3; node++ {
		listeners[node], err = net.Listen("tcp", "127.0.0.1:0")
		check(err)
		peers[node] = listeners[node].Addr().String()
	}
	groups, counters := map[int]*rsm.Group{}, map[int]*counter{}
	for node, listener := range listeners {
		counters[node] = new(counter)
		groups[node], err = rsm.Open(rsm.Config{Dir: filepath.Join(dir, strconv.Itoa(node)),
			Node: node, Peers: peers, Listener: listener}, counters[node])
		check(err)
		defer groups[node].Close()
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	check(groups[1].TransferLeadership(ctx, 2))
	_, err = groups[2].Do(ctx, []byte("7"))
	check(err)
	check(groups[2].Snapshot(ctx))

	// A stale read works even when the majority is gone.
	check(groups[1].Close())
	check(groups[3].Close())
	check(groups[2].ReadStale(ctx, func() { fmt.Println(counters[2].total) }))
	// Output: 7
}
