// List is a replicated list of lines that drives core/paxos by hand. Its README is the guide.
package main

import (
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

func main() {
	node := flag.Uint("node", 0, "number of this node")
	fresh := flag.Bool("new", false, "make its disk, and print the name")
	peers := flag.String("peers", "", "the addresses of nodes 0, 1, 2 and so on, with commas")
	flag.Parse()
	addresses = strings.FieldsFunc(*peers, func(r rune) bool { return r == ',' })
	if *node >= uint(len(addresses)) || len(addresses) > paxos.MaxNodes {
		log.Fatalf("-peers needs from %d to %d addresses", *node+1, paxos.MaxNodes)
	}
	logName = fmt.Sprint(*node, ".log")
	c := paxos.Config{Node: paxos.NodeID(*node), Seed: uint64(began.UnixNano()),
		Election: paxos.Time(500 * time.Millisecond), Contacts: 1<<len(addresses) - 1}
	if *fresh {
		rand.Read(c.Disk[:])
		write(logName, os.O_CREATE|os.O_EXCL, c.Disk[:])
		fmt.Printf("%d %x\n", c.Node, c.Disk)
		return
	}
	text, err := os.ReadFile("founders")
	check(err)
	founders, err := disks(string(text))
	check(err)
	c.Genesis = paxos.Genesis{Name: "mylog", Founders: founders, Limits: limits}

	listener, err := net.Listen("tcp", addresses[c.Node]) // keeps a second process off the log
	check(err)
	records := read(logName)
	if len(records) == 0 {
		log.Fatal(logName, " is empty")
	}
	replace(logName, records) // without a torn end, and durable even if its writer was killed
	copy(c.Disk[:], records[0])
	if c.Disk == founders[c.Node] {
		c.Life = 1 // any other disk only learns, until a change of members names it
	}
	start(&c, records[1:])
	go func() { check(http.Serve(listener, nil)) }()
	for range time.Tick(10 * time.Millisecond) { // or sleep until Output.WakeAt
		mu.Lock()
		replica.Tick(now())
		drain()
		mu.Unlock()
	}
}

// disks reads lines that -new printed.
func disks(text string) (all [paxos.MaxNodes]paxos.DiskID, err error) {
	for line := range strings.Lines(text) {
		var node uint
		var disk []byte
		fmt.Sscanf(line, "%d %x", &node, &disk)
		if node >= uint(len(addresses)) || len(disk) != len(all[0]) {
			return all, fmt.Errorf("%q: expected a node and its disk", line)
		}
		all[node] = paxos.DiskID(disk)
	}
	return all, nil
}
