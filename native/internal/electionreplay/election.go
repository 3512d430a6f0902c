// Package electionreplay picks the elections out of the merged recordings of a cluster, and turns each
// into a short replay. Package account says who has led, voted and failed. This package finds the
// records that show those facts, and the messages of Paxos.
//
// A replay usually has five stages: the failure, the suspicion, prepare, the promises, and the first
// slot that the new leader has recorded. It begins at the fault that kept the old leader from
// working, and each later failure or return of a node before the first ballot is a further stage.
// Every message in a stage is a record of the log. A stage for which the log has no record is marked
// as skipped, and its caption says so.
//
// # Format
//
// A replay is stored as a trace, so that links and saved pages carry it. The trace holds only the
// records that the stages show. Its account has one line for each stage, which is all that release
// 0.11 and the commands display. The field "vvalue" of the account's last note holds the [Replay]
// as JSON, which playground/src/model/election.ts reads.
package electionreplay

import (
	"time"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/account"
)

// Version is the version of the format. The page shows a trace of another version without a replay.
const Version = 1

// An Election is a change of leader.
type Election struct {
	Replay Replay
	Old    uint8      // the node that the replay calls the previous leader, or 0
	Log    *trace.Log // the trace that stores the replay
}

// A Pause is the time for which a client's writes have waited after the failure of a leader. The
// recordings cannot show it. The zero value means that nothing was measured.
type Pause struct {
	Leader string // the name of the node that has failed
	Length time.Duration
}

// A Replay tells one election.
type Replay struct {
	Version int     `json:"election"`
	Title   string  `json:"title"`
	Winner  string  `json:"winner"` // the name of the new leader
	Stages  []Stage `json:"stages"`
	// Measurement states the [Pause] in a sentence, if there is one.
	Measurement string `json:"measurement,omitempty"`
}

// The names of the stages. Those before Prepare follow the events, and may occur several times.
const (
	Failure   = "Failure"
	Suspicion = "Suspicion"
	StepDown  = "Step-down"
	Restart   = "Restart"
	Return    = "Return"
	Meanwhile = "Meanwhile"
	Prepare   = "Prepare"
	Promises  = "Promises"
	FirstSlot = "First slot"
)

// A Stage is one picture of a replay, with its caption.
type Stage struct {
	Name     string `json:"name"`
	Sentence string `json:"sentence"`
	Detail   string `json:"detail"`
	Skipped  bool   `json:"skipped,omitempty"` // the log has no record of this stage
	// Elapsed is the time since the first stage that has one, as in "54 ms". If the stage's events
	// are far apart, it is a period, as in "1.0 s to 2.4 s". It is "later" for a sampled slot.
	Elapsed string `json:"elapsed,omitempty"`
	// Nodes is the cluster at the end of the stage.
	Nodes    []Node    `json:"nodes"`
	Messages []Message `json:"messages,omitempty"`

	// The simulation checks the picture and the caption with these.
	PictureAt     account.Time `json:"-"`
	LacksMajority bool         `json:"-"` // the caption says that too few voters run

	at      int64   // the time of the stage's note
	times   []int64 // the times of its events, if it has several
	records []int   // the indexes of the records that the stage shows
}

// A Node is the state of one node in a stage.
type Node struct {
	Name   string `json:"name"`
	Role   Role   `json:"role"`
	Status string `json:"status"`
	// Owner is the name of the node whose ballot this one has promised.
	Owner string `json:"owner,omitempty"`
	// Slot and Entry describe the first slot, if the node has accepted it or knows it to be chosen.
	Slot   int64  `json:"slot,omitempty"`
	Entry  string `json:"entry,omitempty"`
	Chosen bool   `json:"chosen,omitempty"`
}

// A Role decides how a node is drawn.
type Role string

// The roles of a node.
const (
	Leader    Role = "leader"
	Candidate Role = "candidate"
	Follower  Role = "follower"
	Stopped   Role = "stopped"
	Silent    Role = "silent"
	Unknown   Role = "unknown" // the recordings do not show the node's part in the election
)

// A Message is a recorded message between two nodes, which it refers to by name.
type Message struct {
	ID     uint32 `json:"id"` // as in the trace
	From   string `json:"from"`
	To     string `json:"to"`
	Owner  string `json:"owner"` // of its ballot
	Label  string `json:"label"`
	Answer bool   `json:"answer,omitempty"`
	// Fate is "lost", or "late" if the message has not arrived by the end of the stage, or else "".
	Fate string `json:"fate,omitempty"`
}

// Find returns the elections in a merged trace, oldest first. An election that was won before since
// is left out. The first election that replaces the leader of the pause reports it.
func Find(t *flight.Trace, since time.Time, pause Pause) []Election {
	h := newHistory(t)
	var elections []Election
	for _, c := range h.contests() {
		wonAt := t.Began.Add(time.Duration(h.at(c.won)) * time.Microsecond)
		// A cluster of one node elects its leader without any message.
		if wonAt.Before(since) || len(c.prepares)+len(c.answers) == 0 {
			continue
		}

		replay := c.replay()
		if c.old != trace.NoNode && c.Nodes[c.old] == pause.Leader {
			replay.Measurement = say("A client was writing at the time, and its writes paused for %s.",
				formatMicros(pause.Length.Microseconds()))
			pause = Pause{}
		}
		elections = append(elections, Election{replay, c.oldTerm.Leader, store(t.Log, t.Began, replay)})
	}
	return elections
}
