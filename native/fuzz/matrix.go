package fuzz

// Role is the role of a node at the time when a message reaches it.
type Role uint8

// These are the roles. A candidate has started an election, and the trace has not yet shown it
// winning or giving up. Roles is the number of roles.
const (
	Follower Role = iota
	Candidate
	Leader
	Client
	Roles
)

var roleNames = [Roles]string{"follower", "candidate", "leader", "client"}

// String returns the name of r.
func (r Role) String() string { return roleNames[min(r, Client)] }

// Met is the outcome of sending a message.
type Met uint8

// These are the outcomes of a message. If several apply, the first of Paused, Reborn, Orphan,
// Copied, Held and Overtaken is counted. Meetings is the number of outcomes.
const (
	Plain     Met = iota // it arrived in order
	Overtaken            // it arrived after a message that was sent later
	Copied               // it arrived a second time
	Held                 // a scenario step held it back for a while
	Paused               // it waited for a node that was paused
	Reborn               // it arrived at a node that has restarted since it was sent
	Orphan               // it arrived after its sender had crashed
	Gone                 // it was lost randomly, dropped by a step, or corrupted
	Cut                  // it was lost on a cut link
	Down                 // it was lost because the receiver was down
	Meetings
)

var messageOutcomeNames = [Meetings]string{
	"plain", "overtaken", "copied", "held", "paused",
	"reborn", "orphan", "lost", "cut", "down",
}

// String returns the name of m, a column of the matrix.
func (m Met) String() string { return messageOutcomeNames[min(m, Down)] }

// Matrix counts the messages of many runs by kind, role of the receiver, and outcome. An empty cell
// is a case that no run has covered.
type Matrix struct {
	Kinds []string // names of the kinds of messages
	Cells [maxMessageKinds][Roles][Meetings]int64
}

const maxMessageKinds = 32

func (m *Matrix) countMessage(kind uint8, role Role, met Met) {
	if kind > 0 && kind <= maxMessageKinds {
		m.Cells[kind-1][role][met]++
	}
}

// Add adds the counts of other to m.
func (m *Matrix) Add(other *Matrix) {
	if len(other.Kinds) > len(m.Kinds) {
		m.Kinds = other.Kinds
	}
	for k := range m.Cells {
		for r := range m.Cells[k] {
			for f := range m.Cells[k][r] {
				m.Cells[k][r][f] += other.Cells[k][r][f]
			}
		}
	}
}

// Row is a row of a matrix.
type Row struct {
	Kind  string
	Role  Role
	Cells [Meetings]int64
}

// Rows returns one row for each message kind and receiver role. A kind that clients have received
// gets only the Client row. Every other kind gets a row for each server role.
func (m *Matrix) Rows() []Row {
	var rows []Row
	for k, kind := range m.Kinds {
		for role := range Roles {
			server := m.Cells[k][Client] == [Meetings]int64{}
			if role == Client == server {
				continue
			}
			rows = append(rows, Row{Kind: kind, Role: role, Cells: m.Cells[k][role]})
		}
	}
	return rows
}

// Empty returns the number of empty cells and the total number of cells.
func (m *Matrix) Empty() (empty, all int) {
	for _, row := range m.Rows() {
		for _, n := range row.Cells {
			all++
			if n == 0 {
				empty++
			}
		}
	}
	return empty, all
}

// Fault is a kind of fault. Faults are counted when they happen, not when they are planned.
type Fault uint8

// The faults that are counted.
const (
	Crashes    Fault = iota
	Unsaved          // crashes that lost writes which were not durable
	Kept             // crashes after which some unsynced writes survived
	Torn             // records partially written because of a crash
	Restarts         // restarts, including those of running nodes
	Wipes            // disks emptied
	Alarms           // nodes that found their disk damaged
	SlowDisks        // disks that became slow, or stalled
	Drifts           // clocks whose rate changed, or that jumped
	Pauses           // nodes paused
	Cuts             // links cut, one direction each
	Severed          // messages lost on a cut link
	Lost             // messages lost randomly or dropped by a step
	Duplicated       // messages that were duplicated
	Reordered        // messages that arrived after a later one
	Holds            // messages held back by a step
	Corrupted        // messages damaged
	Doubts           // followers that gave up on a silent leader
	Rounds           // attempts to lead
	FaultKinds
)

var faultNames = [FaultKinds]string{
	"crashes", "crashes that lost writes", "crashes that kept some",
	"torn records", "restarts", "wipes", "damaged disks", "slow disks", "clocks changed", "pauses",
	"cuts", "messages cut off", "messages lost", "messages duplicated",
	"messages out of order", "messages held", "messages damaged", "leaders doubted", "rounds begun",
}

// String returns the name of f, in the plural.
func (f Fault) String() string { return faultNames[min(f, Rounds)] }

// Faults counts faults by kind.
type Faults [FaultKinds]int64

// Add adds the counts of other to f.
func (f *Faults) Add(other *Faults) {
	for i := range f {
		f[i] += other[i]
	}
}
