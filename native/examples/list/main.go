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
	node := flag.Uint("node", 0, "ID of this node, starting at 0")
	fresh := flag.Bool("new", false, "create this node's log, print its node and disk ID, and exit")
	peers := flag.String("peers", "", "comma-separated addresses of all nodes, in node ID order")
	flag.Parse()
	peerAddresses = strings.FieldsFunc(*peers, func(r rune) bool { return r == ',' })
	if *node >= uint(len(peerAddresses)) || len(peerAddresses) > paxos.MaxNodes {
		log.Fatalf("-peers must list between %d and %d addresses", *node+1, paxos.MaxNodes)
	}
	logFileName = fmt.Sprint(*node, ".log")
	c := paxos.Config{
		Node:     paxos.NodeID(*node),
		Seed:     uint64(startTime.UnixNano()),
		Election: paxos.Time(500 * time.Millisecond),
		Contacts: 1<<len(peerAddresses) - 1,
	}
	if *fresh {
		rand.Read(c.Disk[:])
		writeRecords(logFileName, os.O_CREATE|os.O_EXCL, c.Disk[:])
		fmt.Printf("%d %x\n", c.Node, c.Disk)
		return
	}
	text, err := os.ReadFile("founders")
	exitOnError(err)
	founders, err := parseDiskIDs(string(text))
	exitOnError(err)
	c.Genesis = paxos.Genesis{Name: "mylog", Founders: founders, Limits: replicaLimits}

	// Listen before opening the log, so that a second process for the same node fails here.
	listener, err := net.Listen("tcp", peerAddresses[c.Node])
	exitOnError(err)
	records := readRecords(logFileName)
	if len(records) == 0 {
		log.Fatal(logFileName, " is empty")
	}
	// Rewrite the log to drop a torn last line, and to sync any records that a killed process left
	// unsynced.
	replaceLogFile(logFileName, records)
	// Only a disk listed in the founders file votes from the start. Any other disk is a learner
	// until a membership change makes it a voter.
	copy(c.Disk[:], records[0])
	startReplica(&c, records[1:])
	go func() { exitOnError(http.Serve(listener, nil)) }()
	for range time.Tick(10 * time.Millisecond) { // a driver could also sleep until Output.WakeAt
		mu.Lock()
		replica.Tick(now())
		processReplicaOutput()
		mu.Unlock()
	}
}

// parseDiskIDs parses lines in the format that -new prints, and returns the disk ID of each node.
func parseDiskIDs(text string) (all [paxos.MaxNodes]paxos.DiskID, err error) {
	for line := range strings.Lines(text) {
		var node uint
		var disk []byte
		fmt.Sscanf(line, "%d %x", &node, &disk)
		if node >= uint(len(peerAddresses)) || len(disk) != len(all[0]) {
			return all, fmt.Errorf("invalid line %q: want a node ID and a disk ID", line)
		}
		all[node] = paxos.DiskID(disk)
	}
	return all, nil
}
