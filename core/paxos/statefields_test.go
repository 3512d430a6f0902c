package paxos

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// TestEachFieldIsPartOfTheState changes each field of replicas in the middle of work, one after the
// other: the bytes of AppendState must change too, or a search would take two replicas for one that
// do not behave equally.
func TestEachFieldIsPartOfTheState(t *testing.T) {
	eachFieldChanges(t, func(r *Replica) []byte { return r.AppendState(nil) })
}

// eachFieldChanges sees that the bytes of a replica change with each field, but for those named.
func eachFieldChanges(t *testing.T, bytesOf func(*Replica) []byte, but ...string) {
	if testing.Short() {
		t.Skip("encodes each replica once for each of its fields")
	}
	seen := map[string]bool{} // by path: whether the bytes changed in any of the replicas
	for _, path := range but {
		seen[path] = true
	}
	look := func(r *Replica) {
		was := string(bytesOf(r))
		fields(reflect.ValueOf(r).Elem(), "", func(path string, v reflect.Value) {
			if seen[path] {
				return
			}
			back := reflect.New(v.Type()).Elem()
			back.Set(v)
			change(v)
			changed := false
			func() {
				defer func() { changed = recover() != nil || changed }()
				changed = string(bytesOf(r)) != was
			}()
			v.Set(back)
			seen[path] = seen[path] || changed
		})
		require.Equal(t, was, string(bytesOf(r)))
	}
	for _, r := range betweenDrains(t) {
		look(r)
	}
	atWork(t, look)
	look(withWitness(t, 0).r)
	var missing []string
	for path, changed := range seen {
		if !changed {
			missing = append(missing, path)
		}
	}
	slices.Sort(missing)
	require.Empty(t, strings.Join(missing, "\n"))
}

// apart says why the bytes need not change with a field, or with what lies below it.
var apart = map[string]string{
	".config":                             "is given, and never changes",
	".cluster":                            "is of what is given",
	".counts":                             "is counted and never asked",
	".memory.acceptor.log":                "is .memory.log",
	".memory.acceptor.journal":            "is .memory.journal",
	".memory.proposer.eras":               "is .eras",
	".memory.journal.eras":                "is .eras",
	".memory.journal.format":              "is of the disk and its life",
	".incarnations":                       "is what the newest of .eras says",
	".voter":                              "is what .eras say",
	".eras.alpha":                         "is the window",
	".reader.doneIndex":                   "says which of two equal buffers is lent",
	".memory.journal.waiting.Chosen":      "is filled in when it is handed out",
	".reader.waiting.Refusal":             "is known when it ends",
	".reader.waiting.Until":               "is known when it ends",
	".memory.snapshotEntry":               "is written anew for each Snapshot record",
	".memory.acceptor.reportBuffer":       "is lent to the one who asked",
	".memory.acceptor.node":               "is that of .config",
	".memory.acceptor.incarnation":        "is .life",
	".memory.proposer.node":               "is that of .config",
	".memory.proposer.incarnation":        "is .life",
	".memory.proposer.aboveChosen":        "follows from who has what",
	".memory.fates.lent":                  "is lent to the driver",
	".memory.fates.index":                 "finds what .memory.fates.bySlot has",
	".memory.fates.mask":                  "is the window",
	".memory.fates.bySlot.home":           "is its place in the index",
	".memory.outbox.durable":              "is what the others are counted from",
	".memory.outbox.first":                "is where the oldest lies",
	".memory.outbox.bytes":                "is what lies in it",
	".memory.outbox.entries":              "is what lies in it",
	".memory.journal.limits":              "is that of .config",
	".memory.journal.currentFormat":       "says which of two buffers is true",
	".memory.journal.formatted":           "is true since Start",
	".memory.journal.floor":               "was taken back at Start",
	".memory.journal.bytes":               "follows from the entries of the last record",
	".memory.log.limits":                  "is that of .config",
	".memory.log.replaying":               "is false since Start",
	".memory.log.locked":                  "is true since Start",
	".memory.log.flipped":                 "says where payloads lie",
	".memory.log.own":                     "says where payloads lie",
	".memory.log.spare":                   "says where payloads lie",
	".memory.log.used":                    "says where payloads lie",
	".memory.log.capacity":                "follows from the limits",
	".memory.log.openBytes":               "follows from the entries",
	".memory.log.high":                    "follows from the entries",
	".memory.log.lastConfig":              "follows from the entries",
	".memory.log.lastLSN":                 "follows from the cells",
	".memory.log.sealed":                  "is that of the journal",
	".memory.proposer.adopted.arena":      "says where payloads lie",
	".memory.proposer.adopted.own":        "as of .memory.log",
	".memory.proposer.adopted.spare":      "as of .memory.log",
	".memory.proposer.adopted.used":       "as of .memory.log",
	".memory.proposer.adopted.capacity":   "as of .memory.log",
	".memory.proposer.adopted.limits":     "as of .memory.log",
	".memory.proposer.adopted.replaying":  "as of .memory.log",
	".memory.proposer.adopted.locked":     "as of .memory.log",
	".memory.proposer.adopted.flipped":    "as of .memory.log",
	".memory.proposer.adopted.openBytes":  "as of .memory.log",
	".memory.proposer.adopted.high":       "as of .memory.log",
	".memory.proposer.adopted.lastConfig": "as of .memory.log",
	".memory.proposer.adopted.lastLSN":    "as of .memory.log",
	".memory.proposer.adopted.sealed":     "as of .memory.log",
	".memory.proposer.adopted.cells.lsn":  "is 0: a proposer writes nothing",
	".memory.proposer.adopted.mask":       "as of .memory.log",
	".memory.out":                         "is lent to the driver, and written anew by each Drain",
}

func isApart(path string) bool {
	for {
		if apart[path] != "" {
			return true
		}
		i := strings.LastIndexByte(path, '.')
		if i < 0 {
			return false
		}
		path = path[:i]
	}
}

// fields visits what v is made of: numbers, booleans and bytes. Of an array or slice it visits each
// element, under one path.
func fields(v reflect.Value, path string, visit func(string, reflect.Value)) {
	if isApart(path) {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Field(i)
			f = reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem() // unexported too
			fields(f, path+"."+v.Type().Field(i).Name, visit)
		}
	case reflect.Pointer:
		if !v.IsNil() {
			fields(v.Elem(), path, visit)
		}
	case reflect.Array, reflect.Slice:
		for i := range v.Len() {
			fields(v.Index(i), path, visit)
		}
	case reflect.Func, reflect.Interface, reflect.Chan, reflect.Map, reflect.String:
		panic(path + " is a " + v.Kind().String() + " " + strconv.Itoa(int(v.Kind())))
	default:
		visit(path, v)
	}
}

func change(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.CanInt():
		v.SetInt(v.Int() ^ 1)
	case v.CanUint():
		v.SetUint(v.Uint() ^ 1)
	}
}

// atWork calls look with each replica of a cluster at many moments: under commands, reads and
// changes of members, with losses, restarts, and disks and links that take time.
func atWork(t *testing.T, look func(*Replica)) {
	w := newNetwork(t, 3, roomyLimits(), 7).joinedBy(4)
	w.loss = 10
	for i := range 150 {
		w.run(3 * millisecond)
		if nd := w.leader(); nd != nil {
			for range i % 5 {
				w.propose(nd)
			}
			w.read(nd)
			switch {
			case i == 50:
				w.reconfigure(nd, 3, 2, 1, 2, 3, 4)
			case i == 90:
				w.transfer(nd, 1+nd.id%3)
			case i%40 == 39:
				w.crash(nd)
			}
		}
		for _, nd := range w.nodes {
			if !nd.up && i%10 == 0 {
				w.start(nd)
			}
			if nd.up && i%3 == 0 {
				look(nd.r)
			}
		}
	}
}

// betweenDrains returns replicas that took something in and were not drained since.
func betweenDrains(t *testing.T) []*Replica {
	follower := newSolo(t, 3, 1)
	follower.step(follower.accept(2, NewBallot(5, 1, 2), 1, 0, "a", "b"))
	follower.step(Message{Kind: Prepare, From: 0, To: 1, Life: 1, Era: 1,
		Ballot: NewBallot(6, 1, 0), Span: Span{1, Forever}})
	ahead := newSolo(t, 3, 1)
	ahead.chosen(2, value(9, 1, "x"))
	ahead.step(Message{Kind: Beat, From: 5, To: 1, Life: 1, Era: 1}) // of a stranger
	candidate := newSolo(t, 3, 1)
	candidate.stand()
	candidate.promise(2, Message{Span: Span{1, 2}, VBallot: NewBallot(1, 1, 0),
		Entries: []Entry{value(9, 1, "adopted")}})
	require.NotZero(t, candidate.r.proposer.reported)
	leader := newSolo(t, 3, 1)
	leader.elect(2)
	leader.offer(1)
	_, refusal := leader.r.Read(leader.now)
	require.Equal(t, Taken, refusal)
	leader.drain()
	leader.step(Message{Kind: ReadOK, From: 2, To: 1, Life: 1, Echo: 1, Era: 1,
		Ballot: leader.r.Ballot(), VBallot: leader.r.Ballot(), Round: 1})
	return []*Replica{follower.r, ahead.r, candidate.r, leader.r}
}
