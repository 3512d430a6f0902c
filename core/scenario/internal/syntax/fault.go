package syntax

// This file defines the steps that inject disk, clock and network faults. Most of their keywords
// are not reserved: if the header declares a node with such a name, the word refers to the node.

// WritingKind says when a node crashes, relative to writing a record.
type WritingKind uint8

// The values of WritingKind.
const (
	NotWriting    WritingKind = iota
	BeforeWriting             // the record is not written
	WhileWriting              // the record is torn
	AfterWriting              // the record is durable, but the node was not notified
)

// KeepKind says which unsynced writes survive a crash.
type KeepKind uint8

// The values of KeepKind.
const (
	KeepingNone KeepKind = iota // all unsynced writes are lost
	Keeping                     // the selected records survive
	Losing                      // all but the selected records survive
)

// Records selects records of one disk: `all`, `2 records`, `promised accepted #2`.
type Records struct {
	All   bool
	Count int    // selects the first Count records after `keeping`, otherwise the last; 0 if unused
	Picks []Pick // selects the union of these
}

// Pick selects records by kind, by position or both: `accepted`, `#2` or `accepted #2`.
type Pick struct {
	Kind string // a durable field or a kind of record; empty matches any
	N    int    // selects the N-th match, oldest first; 0 selects all matches
}

// WearKind says what a `disk` step does to a disk.
type WearKind uint8

// The values of WearKind.
const (
	DiskSyncs    WearKind = iota // writes take Wear.Sync from now on
	DiskStalls                   // writes never complete
	DiskLies                     // writes are reported as durable, but are lost in the next crash
	DiskBehaves                  // the disk returns to the behavior that the header defines
	DiskCorrupts                 // stored records are corrupted
	DiskBackup                   // the durable data is copied to a backup
)

type (
	// Wear is a `disk` step, such as `disk S1 sync 50ms`, `disk S1 lies` or `disk S1 corrupts
	// accepted #2`.
	Wear struct {
		Nodes   []string
		Does    WearKind
		Sync    Micros  // for DiskSyncs
		Records Records // for DiskCorrupts
	}
	// Clock is `clock S1 rate 110%`, `clock S1 jumps 50ms` or `clock S1 jumps back 50ms`.
	Clock struct {
		Nodes []string
		Rate  int    // in percent; 0 if the step is a jump
		By    Micros // the size of the jump; negative for `jumps back`
	}
	// Topology is `topology chained`, or `topology chained S3 S1 S2`.
	Topology struct {
		Shape    string
		HasNodes bool // if false, the shape covers the servers in declaration order
		Nodes    []string
	}
	// Calm is `calm`, which stops random message loss and duplication.
	Calm struct{}
	// Rest is `rest`, which switches to scheduling by hand once all earlier steps are done. `at
	// event 57 rest` switches after that event, even if earlier steps are still pending.
	Rest struct{}
)

func (*Wear) action()     {}
func (*Clock) action()    {}
func (*Topology) action() {}
func (*Calm) action()     {}
func (*Rest) action()     {}

// IsRest reports whether a statement is `rest`.
func IsRest(s Statement) bool {
	x, ok := s.(*Step)
	if ok {
		_, ok = x.Action.(*Rest)
	}
	return ok
}
