// Package protocols holds the systems that the teaching documents describe, from a single server to
// Multi-Paxos. One of them is the replica that ships.
//
// A [Protocol] is a name, options, the words of its documents, and a constructor of processes for a
// sim.World.
//
// # A course
//
// Read the systems in the order of [All]: each repairs a failure of the one before. The comment
// that opens a file says what the system is, which document teaches it, and what breaks it. An id
// such as M-05 is a scenario that shows the failure: run it with "synod run M-05". Beside a branch
// it names the run that goes wrong without that branch. B-01 to B-59 are the mistakes of
// implementers; core/scenario/library/pitfalls lists them.
//
// Four files are common to all: service.go has what every server does, client.go what every client
// does, machine.go the state machines, and quorum.go the reason why a majority is enough. words.go
// translates between the documents. The comment above textbookRules compares their rules.
//
// Meling builds Paxos from the server up:
//
//	single_server.go       one server, which may crash (M-02)
//	two_servers.go         two servers execute in the order of arrival; the orders differ (M-05)
//	leader_accept.go       a leader decides the order; its accepts are reordered (M-07) or lost
//	                       (M-11)
//	retrans_accept.go      the leader repeats an accept until it is learnt; it may answer a client
//	                       and die before anybody else knows the command (M-20)
//	wait_for_learn.go      the leader answers after a learn; a partition makes two leaders (M-27),
//	                       and three servers do not survive a partition and a crash (M-34)
//	leader_ids.go          accepts name their leader; a server that leads twice has the same name
//	                       both times (M-39)
//	rounds.go              round numbers replace the names, and a majority promises each round; a
//	rounds_leader.go       promise must report what was accepted (M-44), and with five servers two
//	                       accepts are too few (M-51)
//
// The three before rounds.go share one server, leader_server.go, under three sets of rules.
//
// Wattenhofer starts from clients, and finds the same acceptor on the way from locks to tickets:
//
//	client_server.go       commands are repeated, numbered and acknowledged; two clients still
//	                       make two orders (E-10)
//	serializer.go          one server decides the order; without it nothing moves (E-13)
//	locks.go               a client that holds every lock decides; a crashed server (E-15) or
//	locks_client.go        client (E-17) stops everybody
//	tickets.go             a ticket is a lock that can be issued again; a slow client (E-23) and
//	tickets_client.go      tickets that each server counts alone (E-27) store two commands
//
// Karp and Marshall begin with protocols that stop, Lin with votes:
//
//	two_phase_commit.go    every site must say yes, and then waits for the coordinator (T-01)
//	three_phase_commit.go  a site that waits too long decides alone; a partition makes one site
//	                       commit and another abort (T-02)
//	primary_backup.go      the lowest live server decides the order; lost pings make two of them
//	                       (K-07)
//	vote.go                a majority votes; votes split (L-02), choose twice (L-03), or come too
//	                       late for a proposer that asked before them (L-06)
//
// And Paxos, for one value and for many:
//
//	paxos.go               the agents of core/paxos; paxos_node.go is one node, paxos_round.go
//	                       its rounds; decree.go and numbers.go hold what a run shares
//	textbook.go            the same algorithm written out, in textbook_acceptor.go,
//	                       textbook_proposer.go and textbook_learner.go, with the options of
//	                       textbook_rules.go to break it
//	view_change.go         Karp's views, each agreed on by view_agreement.go; the data within a
//	                       view is not agreed on (K-40)
//	instances.go           Algorithm 1.13, once for each command (E-39)
//	multi_paxos.go         the replica that ships (M-55)
//	textbook_log.go        a log written out, with options to break the rules that only a log has
package protocols

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// Vocabularies are the documents whose words a run can be shown in. The first is the default.
var Vocabularies = []string{"lamport", "karp", "lin", "marshall", "eth", "meling"}

// Words is the name of one thing in each of the [Vocabularies]. Where a document has no name of its
// own, the text is empty and the first one stands for it.
type Words [6]string

// In returns the name in a vocabulary, an index into [Vocabularies].
func (w Words) In(vocabulary int) string {
	if w[vocabulary] != "" {
		return w[vocabulary]
	}
	return w[0]
}

// Is reports whether word is the name in any vocabulary, ignoring case.
func (w Words) Is(word string) bool {
	for _, x := range w {
		if x != "" && strings.EqualFold(x, word) {
			return true
		}
	}
	return false
}

// All returns the names of all vocabularies that have one of their own.
func (w Words) All() []string {
	return slices.DeleteFunc(w[:], func(x string) bool { return x == "" })
}

// Kind is a kind of message: its names and its fields. Fields are named as selectors of a scenario
// name them (n, v, n_a, v_a, seq, max, state), in the order in which labels show them.
type Kind struct {
	Name   string
	Words  Words
	Fields []string
	Shown  [6][]string // by vocabulary: the fields that labels show, if not all
	Beat   bool        // a run is quiet though such messages are under way
	Sign   bool        // data on a slow link does not delay it; nor a Beat (B-54)
}

// Label returns the fields that a label shows in a vocabulary.
func (k *Kind) Label(vocabulary int) []string {
	if shown := k.Shown[vocabulary]; shown != nil {
		return shown
	}
	return k.Fields
}

// Row is a row of the table of state. None is the text of a cell that holds nothing.
type Row struct {
	Name  string
	Words Words
	None  Words
}

// Option is a setting of a protocol. Values are the words that it accepts, the default first. TIME,
// RANGE, N and WORD stand for any text of that form; id*TIME is a time multiplied by the node's
// index.
type Option struct {
	Name   string
	Values []string
	List   bool // accepts several values, separated by commas
	Doc    string
}

// Protocol is one runnable system.
type Protocol struct {
	Name    string
	Title   string
	Seeds   []string // ids of the systems that it implements
	Options []Option
	Kinds   []Kind
	Rows    []Row
	Tables  [6][]string // by vocabulary: the rows of its document, by name; nil: all
	Timers  []string
	Fields  []string // the records on its disks, by name
	Checks  []string // the named checks that apply
	To      string   // where a client's command goes by default
	// MaxNodes is how many nodes it can have; 0: as many as a world.
	MaxNodes int
	// Decree lists the message kinds of a single-value Paxos for the exhaustive search: prepare,
	// promise, accept, accepted and chosen. Other protocols have nil.
	Decree []uint8
	// Acts are the events that its nodes can cause.
	Acts Acts
	// Client reports whether client nodes issue commands. If not, a scenario has no clients.
	Client bool
	// Judged returns what the checks must know of a run; nil if it has no acceptors.
	Judged func(p *sim.Place, o Options) Judged
	// Open returns the constructor of the nodes, or an [Error] about the place or the options.
	Open func(p *sim.Place, o Options) (func(sim.Node) sim.Process, error)
}

// Judged is what the checks must know of a run.
type Judged struct {
	Acceptors []sim.Node // whose accepts count; none if the protocol has no acceptors
	Quorum    int        // how many make a value chosen
	Accept    uint8      // kind of the message that asks to accept, plus 1; 0: none
	// AcceptPromises says that accepting a number promises it too.
	AcceptPromises bool
	Witnesses      []sim.Node // servers that execute nothing
}

// Options are the settings of one run: the values of each option, by name.
type Options map[string][]string

// Word returns the first value of option name.
func (o Options) Word(name string) string { return o[name][0] }

// Schema returns the names that a world needs: messages, timers, disk records, and the rows of the
// protocol and of machine m.
func (p *Protocol) Schema(m *sim.Machine) *sim.Schema {
	s := &sim.Schema{Timers: p.Timers, Fields: p.Fields}
	for i, k := range p.Kinds {
		s.Kinds = append(s.Kinds, k.Name)
		if k.Beat {
			s.Beats = append(s.Beats, uint8(i))
		}
		if k.Sign {
			s.Signs = append(s.Signs, uint8(i))
		}
	}
	for _, r := range p.AllRows(m) {
		s.Rows = append(s.Rows, r.Name)
	}
	return s
}

// AllRows returns the rows of the protocol, followed by those of machine m.
func (p *Protocol) AllRows(m *sim.Machine) []Row {
	return append(append([]Row(nil), p.Rows...), machineRows(m)...)
}

// Find returns the protocol of that name, nil if there is none.
func Find(name string) *Protocol {
	for _, p := range All {
		if p.Name == name {
			return p
		}
	}
	return nil
}

// All lists the protocols in the order in which to read them.
var All = []*Protocol{
	&singleServer,
	&twoServers,
	&leaderAccept,
	&retransAccept,
	&waitForLearn,
	&leaderIDs,
	&roundsProtocol,
	&clientServer,
	&serializer,
	&locks,
	&tickets,
	&twoPhaseCommit,
	&threePhaseCommit,
	&primaryBackup,
	&voteProtocol,
	&paxosProtocol,
	&textbookProtocol,
	&viewChange,
	&instances,
	&multiPaxos,
	&textbookLog,
}

// Error says what is wrong with a place or an option, to the author of the scenario.
type Error string

// Error returns the text without a position: the caller knows the line.
func (e Error) Error() string { return string(e) }

// Given returns the options of one run: the values that name returns for each option, or else the
// default.
func (p *Protocol) Given(name func(option string) []string) Options {
	o := Options{}
	for _, x := range p.Options {
		if o[x.Name] = name(x.Name); len(o[x.Name]) == 0 {
			o[x.Name] = x.Values[:1]
		}
	}
	return o
}
