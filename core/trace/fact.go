package trace

// A Fact is the meaning of a note whose text is only a description, such as "disk corrupts 1 of 3
// records". Programs read the Fact, so that the text can be reworded. The zero value is no fact.
type Fact struct {
	Kind          FactKind
	Amount, Total int64 // as described for each kind, and otherwise 0
}

// FactKind says what a Fact is about.
type FactKind uint8

// The kinds of facts. Each concerns the node of its record.
const (
	NoFact FactKind = iota

	TornWrite    // a crash leaves a record half written
	DiskKeeps    // Amount of the Total unsynced records survive a crash
	DiskCorrupts // Amount of the Total durable records are damaged
	DiskForgets  // the last Amount durable records are lost
	DiskSync     // a write takes Amount microseconds from now on
	DiskStalls   // writes no longer complete
	DiskLies     // writes are reported as durable, but will be lost in a crash
	DiskBehaves  // the disk is no longer slow, stalled or lying
	DiskCopied   // a backup of the disk is made
	DiskRestored // the disk is replaced by its backup
	ClockRate    // the clock runs at Amount percent of its true speed
	ClockJump    // the clock jumps by Amount microseconds, which may be negative

	LogRestored  // a server with a damaged disk has the chosen entries up to slot Amount
	VoteLost     // a server finds that its vote in slot Amount is unreadable
	DiskRepaired // a server has replaced its damaged records
	Batch        // a message carries Amount entries, of which its record shows the first
	numFactKinds
)

// factKindNames holds the names in a trace file. They are part of the hash, so they never change.
var factKindNames = [numFactKinds]string{
	"", "torn-write", "disk-keeps", "disk-corrupts", "disk-forgets", "disk-sync", "disk-stalls",
	"disk-lies", "disk-behaves", "disk-copied", "disk-restored", "clock-rate", "clock-jump",
	"log-restored", "vote-lost", "disk-repaired", "batch",
}

// IsInjected reports whether the simulator has interfered with a disk or a clock.
func (k FactKind) IsInjected() bool { return TornWrite <= k && k <= ClockJump }

// OfFact returns the number of the text that describes f, for use as the Note of a record.
func (n *Names) OfFact(f Fact) Value {
	v := n.Of(f.label())
	if n.factByText[v] != f {
		if n.factByText == nil {
			n.factByText = make(map[Value]Fact)
		}
		n.factByText[v] = f
	}
	return v
}

// Fact returns the fact that the Note of r stands for, if there is one.
func (l *Log) Fact(r *Record) Fact {
	// A record without a node is a remark, whose author may have used the same words.
	if r.Node == NoNode {
		return Fact{}
	}
	return l.Names.factByText[r.Note]
}

// parseFactKind returns NoFact for an unknown name, which may come from a later release.
func parseFactKind(name []byte) FactKind {
	for k := range numFactKinds {
		if factKindNames[k] == string(name) {
			return k
		}
	}
	return NoFact
}
