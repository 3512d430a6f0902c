package paxos_test

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/synodlab/synod/core/paxos"
)

// This example runs three replicas with logs on disk, and then restarts them. After the restart,
// each replica replays its log before it continues.
func Example_log() {
	dir, err := os.MkdirTemp("", "paxos")
	check(err)
	defer func() { check(os.RemoveAll(dir)) }()
	// A real cluster keeps its genesis in its configuration. It never changes, even if a log is
	// lost.
	genesis := paxos.Genesis{Name: "example", Limits: paxos.Limits{
		Window: 64, EntryBytes: 64, WindowBytes: 4096, BatchEntries: 16, BatchBytes: 1024}}
	for i := range 3 {
		n := openLog(dir, i)
		genesis.Founders[i] = n.disk
		check(n.log.Close())
	}
	for k, word := range []string{"hello", "again"} {
		var nodes [3]*loggedNode
		for i := range nodes {
			nodes[i] = openLog(dir, i)
			nodes[i].start(genesis, i)
		}
		agree(nodes[:],
			&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: uint64(k + 1), Data: []byte(word)})
		for i, n := range nodes {
			fmt.Printf("node %d executed %s\n", i, n.executed)
			check(n.log.Close())
		}
	}
	// Output:
	// node 0 executed [hello]
	// node 1 executed [hello]
	// node 2 executed [hello]
	// node 0 executed [hello again]
	// node 1 executed [hello again]
	// node 2 executed [hello again]
}

// loggedNode is a replica with its log file and its state machine, which is a list of strings.
type loggedNode struct {
	*paxos.Replica
	log      *os.File
	disk     paxos.DiskID // stored at the start of the log
	executed []string
	lastSeq  map[uint64]uint64 // by client, each of which sends one command at a time
}

// openLog opens or creates a log. A new log gets a new disk ID. With the old ID, the node could
// vote again without remembering its promises, and two commands could be chosen in one slot.
func openLog(dir string, node int) *loggedNode {
	f, err := os.OpenFile(filepath.Join(dir, fmt.Sprint(node)), os.O_RDWR|os.O_CREATE, 0o600)
	check(err)
	n := &loggedNode{log: f, lastSeq: map[uint64]uint64{}}
	if _, err = f.ReadAt(n.disk[:], 0); errors.Is(err, io.EOF) {
		rand.Read(n.disk[:])
		_, err = f.WriteAt(n.disk[:], 0)
	}
	check(err)
	// The file may be new, or hold records that a killed process has not synced.
	parent, err := os.Open(dir)
	check(err)
	check(errors.Join(f.Sync(), parent.Sync(), parent.Close()))
	return n
}

// start opens a replica, replays the log into it, executes the chosen entries, and starts it.
func (n *loggedNode) start(genesis paxos.Genesis, node int) {
	c := &paxos.Config{Genesis: genesis, Node: paxos.NodeID(node), Disk: n.disk,
		Seed: uint64(node)}
	var err error
	n.Replica, err = paxos.Open(c)
	check(err)
	data, err := os.ReadFile(n.log.Name())
	check(err)
	entries := make([]paxos.Entry, c.Genesis.Limits.BatchEntries)
	end := len(n.disk)
	for {
		record, size := unframed(data[end:])
		if size == 0 {
			break
		}
		var rec paxos.Record
		_, err = paxos.DecodeRecord(record, &rec, entries)
		check(err)
		check(n.Replay(&rec))
		n.execute(n.Drain())
		end += size
	}
	check(n.log.Truncate(int64(end))) // discard a record that a crash left incomplete
	_, err = n.log.Seek(int64(end), 0)
	check(err)
	n.Start(0)
}

// agree runs the nodes until all of them have executed a command.
func agree(nodes []*loggedNode, command *paxos.Entry) {
	proposed, waiting := false, len(nodes)
	for now := paxos.Time(0); waiting > 0; now += 10_000_000 {
		waiting = 0
		for _, n := range nodes {
			n.Tick(now)
			if n.Role() == paxos.Leader && !proposed {
				_, refusal := n.Propose(command)
				proposed = refusal == paxos.Taken
			}
			out := n.Drain()
			for k := range out.Send {
				nodes[out.Send[k].To].Step(now, &out.Send[k])
			}
			n.execute(out)
			n.write(out)
			if n.lastSeq[command.Client] < command.Seq {
				waiting++
			}
		}
	}
}

// write appends and syncs the records. Only then does it call Persisted, which releases the replies
// that depend on them.
func (n *loggedNode) write(out *paxos.Output) {
	if !out.Sync {
		return
	}
	var b []byte
	for k := range out.Write {
		b = appendFramed(b, paxos.AppendRecord(nil, &out.Write[k]))
	}
	_, err := n.log.Write(b)
	check(err)
	check(n.log.Sync())
	n.Persisted(out.Write[len(out.Write)-1].LSN)
}

func (n *loggedNode) execute(out *paxos.Output) {
	for k, e := range out.Chosen {
		// Skip no-ops, configurations and repeated commands.
		if e.Kind == paxos.Value && e.Seq > n.lastSeq[e.Client] {
			n.lastSeq[e.Client] = e.Seq
			n.executed = append(n.executed, string(e.Data))
		}
		n.Applied(out.First + paxos.Slot(k))
	}
}

const frameHeaderBytes = 12

// appendFramed appends a record, preceded by its length and the checksums of both. Without its own
// checksum, a damaged length would make the rest of the log look like an incomplete record.
func appendFramed(dst, record []byte) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(record)))
	dst = binary.LittleEndian.AppendUint32(dst, crc32.ChecksumIEEE(dst[len(dst)-4:]))
	dst = binary.LittleEndian.AppendUint32(dst, crc32.ChecksumIEEE(record))
	return append(dst, record...)
}

// unframed returns the record at the start of b, and its size including the frame. The size is 0 if
// the record is incomplete.
func unframed(b []byte) (record []byte, size int) {
	if len(b) < frameHeaderBytes {
		return nil, 0
	}
	verify(b[:4], b[4:])
	size = frameHeaderBytes + int(binary.LittleEndian.Uint32(b))
	if len(b) < size {
		return nil, 0
	}
	record = b[frameHeaderBytes:size]
	verify(record, b[8:])
	return record, size
}

// verify stops the node if data is damaged, because it may hold a vote that others rely on.
func verify(data, checksum []byte) {
	if crc32.ChecksumIEEE(data) != binary.LittleEndian.Uint32(checksum) {
		panic("the log is damaged; replace this disk")
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
