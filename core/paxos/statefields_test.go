package paxos

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestCanonicalEncodingCoversEveryReplicaField modifies each field of a busy replica in turn, and
// requires that the output of AppendState changes too. Otherwise a search could treat two replicas
// as equal although they behave differently.
func TestCanonicalEncodingCoversEveryReplicaField(t *testing.T) {
	requireFieldsEncoded(t, func(r *Replica) []byte { return r.AppendState(nil) })
}

// requireFieldsEncoded checks that bytesOf depends on every field of a replica, except for the
// fields listed in but and in excludedFields.
func requireFieldsEncoded(t *testing.T, bytesOf func(*Replica) []byte, but ...string) {
	testenv.Slow(t)
	seen := map[string]bool{} // for each field path, whether it changed the bytes in any replica
	for _, path := range but {
		seen[path] = true
	}
	visit := func(r *Replica) {
		was := string(bytesOf(r))
		walkScalars(reflect.ValueOf(r).Elem(), "", func(path string, v reflect.Value) {
			if seen[path] {
				return
			}
			back := reflect.New(v.Type()).Elem()
			back.Set(v)
			mutateScalar(v)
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
	for _, r := range undrainedReplicas(t) {
		visit(r)
	}
	forEachBusyReplica(t, visit)
	visit(soloWithWitness(t, 0).r)
	visit(newSoloWithLease(t, 0).r)
	visit(damagedSolo(t, 3).r)
	visit(soloWithRules(t, newestRulesVersion).r)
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
	".config":                                  "never changes",
	".rulesVersion":                            "derived from .config",
	".clusterID":                               "derived from .config",
	".counters":                                "never affects behavior",
	".acceptor.log":                            "points to .log",
	".acceptor.journal":                        "points to .journal",
	".proposer.memberships":                    "points to .memberships",
	".journal.memberships":                     "points to .memberships",
	".journal.identityRecordBuffers":           "derived from the disk and its incarnation",
	".incarnations":                            "derived from .memberships",
	".isVoter":                                 "derived from .memberships",
	".memberships.activationDelay":             "equal to the window size",
	".readRounds.activeResultBuffer":           "selects one of two equivalent buffers",
	".journal.pending.Chosen":                  "filled in by Drain",
	".readRounds.pending.Refusal":              "set when the round ends",
	".readRounds.pending.Until":                "set when the round ends",
	".snapshotEntry":                           "rewritten for each Snapshot record",
	".acceptor.promiseEntries":                 "rewritten for each report",
	".acceptor.node":                           "copied from .config",
	".acceptor.incarnation":                    "equal to .incarnation",
	".proposer.node":                           "copied from .config",
	".proposer.incarnation":                    "equal to .incarnation",
	".proposer.nodesAckedPastChosen":           "derived from ackedSlotsEnd and firstUnchosen",
	".proposals.returnedOutcomes":              "already returned to the driver",
	".proposals.hashTable":                     "derived from .proposals.bySlot",
	".proposals.slotMask":                      "derived from the window size",
	".proposals.bySlot.hashBucket":             "derived from the command's identity",
	".outbox.durableLSN":                       "the held LSNs are encoded relative to it",
	".outbox.head":                             "only a position in a ring buffer",
	".outbox.maxBytes":                         "a fixed capacity",
	".outbox.maxEntries":                       "a fixed capacity",
	".journal.limits":                          "copied from .config",
	".journal.activeIdentityBuffer":            "selects one of two equivalent buffers",
	".journal.hasIdentityRecord":               "always true after Start",
	".journal.segmentHeaderPromise":            "merged into the promise by Start",
	".journal.lastRecordBytes":                 "derived from the entries of the last record",
	".log.limits":                              "copied from .config",
	".log.replaying":                           "always false after Start",
	".log.payloadsLocked":                      "always true after Start",
	".log.buffersSwapped":                      "affects only where payloads are stored",
	".log.activeBuffer":                        "affects only where payloads are stored",
	".log.spareBuffer":                         "affects only where payloads are stored",
	".log.usedBytes":                           "affects only where payloads are stored",
	".log.bufferCapacity":                      "derived from the limits",
	".log.unreleasedBytes":                     "derived from the entries",
	".log.highestSlot":                         "derived from the entries",
	".log.lastConfigSlot":                      "derived from the entries",
	".log.lastLSN":                             "derived from the headers",
	".log.submittedLSN":                        "copied from the journal",
	".proposer.adoptedEntries.payloadChunk":    "affects only where payloads are stored",
	".proposer.adoptedEntries.activeBuffer":    "see .log",
	".proposer.adoptedEntries.spareBuffer":     "see .log",
	".proposer.adoptedEntries.usedBytes":       "see .log",
	".proposer.adoptedEntries.bufferCapacity":  "see .log",
	".proposer.adoptedEntries.limits":          "see .log",
	".proposer.adoptedEntries.replaying":       "see .log",
	".proposer.adoptedEntries.payloadsLocked":  "see .log",
	".proposer.adoptedEntries.buffersSwapped":  "see .log",
	".proposer.adoptedEntries.unreleasedBytes": "see .log",
	".proposer.adoptedEntries.highestSlot":     "see .log",
	".proposer.adoptedEntries.lastConfigSlot":  "see .log",
	".proposer.adoptedEntries.lastLSN":         "see .log",
	".proposer.adoptedEntries.submittedLSN":    "see .log",
	".proposer.adoptedEntries.headers.lsn":     "always 0: a proposer writes no records",
	".proposer.adoptedEntries.slotMask":        "see .log",
	".out":                                     "rewritten by each Drain",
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

// walkScalars calls visit for every number and boolean inside v. All elements of an array or slice
// are visited under the same path.
func walkScalars(v reflect.Value, path string, visit func(string, reflect.Value)) {
	if isExcluded(path) {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Field(i)
			f = reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem() // unexported too
			if field := v.Type().Field(i); field.Anonymous {
				walkScalars(f, path, visit)
			} else {
				walkScalars(f, path+"."+field.Name, visit)
			}
		}
	case reflect.Pointer:
		if !v.IsNil() {
			walkScalars(v.Elem(), path, visit)
		}
	case reflect.Array, reflect.Slice:
		for i := range v.Len() {
			walkScalars(v.Index(i), path, visit)
		}
	case reflect.Func, reflect.Interface, reflect.Chan, reflect.Map, reflect.String:
		panic(path + " is a " + v.Kind().String() + " " + strconv.Itoa(int(v.Kind())))
	default:
		visit(path, v)
	}
}

func mutateScalar(v reflect.Value) {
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
	w := newNetwork(t, 3, largeLimits(), 7).growTo(4)
	w.lossPercent = 10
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
				w.transferLeader(nd, 1+nd.id%3)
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

// undrainedReplicas returns replicas that have received inputs since their last Drain.
func undrainedReplicas(t *testing.T) []*Replica {
	follower := newSolo(t, 3, 1)
	follower.step(follower.accept(2, NewBallot(5, 1, 2), 1, 0, "a", "b"))
	follower.step(Message{Kind: Prepare, From: 0, To: 1, Life: 1, Era: 1,
		Ballot: NewBallot(6, 1, 0), Span: Span{1, Forever}})
	ahead := newSolo(t, 3, 1)
	ahead.stepChosen(2, value(9, 1, "x"))
	ahead.step(Message{Kind: Beat, From: 5, To: 1, Life: 1, Era: 1}) // from a non-member
	candidate := newSolo(t, 3, 1)
	candidate.campaign()
	candidate.promise(2, Message{Span: Span{1, 2}, VBallot: NewBallot(1, 1, 0),
		Entries: []Entry{value(9, 1, "adopted")}})
	require.NotZero(t, candidate.r.proposer.lastReportedSlot)
	leader := newSolo(t, 3, 1)
	leader.elect(2)
	leader.propose(1)
	_, refusal := leader.r.Read(leader.now)
	require.Equal(t, Taken, refusal)
	leader.drain()
	leader.step(Message{Kind: ReadOK, From: 2, To: 1, Life: 1, Echo: 1, Era: 1,
		Ballot: leader.r.Ballot(), VBallot: leader.r.Ballot(), Round: 1})
	return []*Replica{follower.r, ahead.r, candidate.r, leader.r}
}
