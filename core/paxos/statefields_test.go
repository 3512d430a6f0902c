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

// TestAppendStateCoversEveryReplicaField modifies each field of a busy replica in turn, and
// requires that the output of AppendState changes too. Otherwise a search could treat two replicas
// as equal although they behave differently.
func TestAppendStateCoversEveryReplicaField(t *testing.T) {
	eachFieldChanges(t, func(r *Replica) []byte { return r.AppendState(nil) })
}

// eachFieldChanges checks that bytesOf depends on every field of a replica, except for the fields
// listed in but and in excludedFields.
func eachFieldChanges(t *testing.T, bytesOf func(*Replica) []byte, but ...string) {
	if testing.Short() {
		t.Skip("encodes each replica once for each of its fields")
	}
	seen := map[string]bool{} // for each field path, whether it changed the bytes in any replica
	for _, path := range but {
		seen[path] = true
	}
	visit := func(r *Replica) {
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
		visit(r)
	}
	forEachBusyReplica(t, visit)
	visit(withWitness(t, 0).r)
	visit(newLeased(t, 0).r)
	visit(damagedSolo(t, 3).r)
	var missing []string
	for path, changed := range seen {
		if !changed {
			missing = append(missing, path)
		}
	}
	slices.Sort(missing)
	require.Empty(t, strings.Join(missing, "\n"))
}

// excludedFields lists the fields that the encoding may omit, each with the reason. Excluding a
// field also excludes everything inside it.
var excludedFields = map[string]string{
	".config":                               "never changes",
	".cluster":                              "derived from .config",
	".counts":                               "never affects behavior",
	".memory.acceptor.log":                  "points to .memory.log",
	".memory.acceptor.journal":              "points to .memory.journal",
	".memory.proposer.eras":                 "points to .eras",
	".memory.journal.eras":                  "points to .eras",
	".memory.journal.format":                "derived from the disk and its incarnation",
	".incarnations":                         "derived from .eras",
	".voter":                                "derived from .eras",
	".eras.alpha":                           "equal to the window size",
	".reader.resultsIndex":                  "selects one of two equivalent buffers",
	".memory.journal.waiting.Chosen":        "filled in by Drain",
	".reader.waiting.Refusal":               "set when the round ends",
	".reader.waiting.Until":                 "set when the round ends",
	".memory.snapshotEntry":                 "rewritten for each Snapshot record",
	".memory.acceptor.reportBuffer":         "rewritten for each report",
	".memory.acceptor.node":                 "copied from .config",
	".memory.acceptor.incarnation":          "equal to .incarnation",
	".memory.proposer.node":                 "copied from .config",
	".memory.proposer.incarnation":          "equal to .incarnation",
	".memory.proposer.aboveChosen":          "derived from match and chosen",
	".memory.pending.drained":               "already returned to the driver",
	".memory.pending.index":                 "derived from .memory.pending.bySlot",
	".memory.pending.mask":                  "derived from the window size",
	".memory.pending.bySlot.bucket":         "derived from the command's identity",
	".memory.outbox.durable":                "the held LSNs are encoded relative to it",
	".memory.outbox.first":                  "only a position in a ring buffer",
	".memory.outbox.maxBytes":               "a fixed capacity",
	".memory.outbox.maxEntries":             "a fixed capacity",
	".memory.journal.limits":                "copied from .config",
	".memory.journal.currentFormat":         "selects one of two equivalent buffers",
	".memory.journal.formatted":             "always true after Start",
	".memory.journal.headerPromise":         "merged into the promise by Start",
	".memory.journal.bytes":                 "derived from the entries of the last record",
	".memory.log.limits":                    "copied from .config",
	".memory.log.replaying":                 "always false after Start",
	".memory.log.locked":                    "always true after Start",
	".memory.log.swapped":                   "affects only where payloads are stored",
	".memory.log.activeBuffer":              "affects only where payloads are stored",
	".memory.log.spareBuffer":               "affects only where payloads are stored",
	".memory.log.usedBytes":                 "affects only where payloads are stored",
	".memory.log.capacity":                  "derived from the limits",
	".memory.log.openBytes":                 "derived from the entries",
	".memory.log.highestSlot":               "derived from the entries",
	".memory.log.lastConfig":                "derived from the entries",
	".memory.log.lastLSN":                   "derived from the cells",
	".memory.log.sealedLSN":                 "copied from the journal",
	".memory.proposer.adopted.arena":        "affects only where payloads are stored",
	".memory.proposer.adopted.activeBuffer": "see .memory.log",
	".memory.proposer.adopted.spareBuffer":  "see .memory.log",
	".memory.proposer.adopted.usedBytes":    "see .memory.log",
	".memory.proposer.adopted.capacity":     "see .memory.log",
	".memory.proposer.adopted.limits":       "see .memory.log",
	".memory.proposer.adopted.replaying":    "see .memory.log",
	".memory.proposer.adopted.locked":       "see .memory.log",
	".memory.proposer.adopted.swapped":      "see .memory.log",
	".memory.proposer.adopted.openBytes":    "see .memory.log",
	".memory.proposer.adopted.highestSlot":  "see .memory.log",
	".memory.proposer.adopted.lastConfig":   "see .memory.log",
	".memory.proposer.adopted.lastLSN":      "see .memory.log",
	".memory.proposer.adopted.sealedLSN":    "see .memory.log",
	".memory.proposer.adopted.cells.lsn":    "always 0, because a proposer writes no records",
	".memory.proposer.adopted.mask":         "see .memory.log",
	".memory.out":                           "rewritten by each Drain",
}

func isExcluded(path string) bool {
	for {
		if excludedFields[path] != "" {
			return true
		}
		i := strings.LastIndexByte(path, '.')
		if i < 0 {
			return false
		}
		path = path[:i]
	}
}

// fields calls visit for every number and boolean inside v. All elements of an array or slice are
// visited under the same path.
func fields(v reflect.Value, path string, visit func(string, reflect.Value)) {
	if isExcluded(path) {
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

// forEachBusyReplica calls visit with each replica of a cluster at many points in a run. The run
// includes commands, reads, membership changes, message loss, restarts, and disk and network
// delays.
func forEachBusyReplica(t *testing.T, visit func(*Replica)) {
	w := newNetwork(t, 3, largeLimits(), 7).joinedBy(4)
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
				visit(nd.r)
			}
		}
	}
}

// betweenDrains returns replicas that have received inputs since their last Drain.
func betweenDrains(t *testing.T) []*Replica {
	follower := newSolo(t, 3, 1)
	follower.step(follower.accept(2, NewBallot(5, 1, 2), 1, 0, "a", "b"))
	follower.step(Message{Kind: Prepare, From: 0, To: 1, Life: 1, Era: 1,
		Ballot: NewBallot(6, 1, 0), Span: Span{1, Forever}})
	ahead := newSolo(t, 3, 1)
	ahead.chosen(2, value(9, 1, "x"))
	ahead.step(Message{Kind: Beat, From: 5, To: 1, Life: 1, Era: 1}) // from a non-member
	candidate := newSolo(t, 3, 1)
	candidate.campaign()
	candidate.promise(2, Message{Span: Span{1, 2}, VBallot: NewBallot(1, 1, 0),
		Entries: []Entry{value(9, 1, "adopted")}})
	require.NotZero(t, candidate.r.proposer.lastReported)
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
