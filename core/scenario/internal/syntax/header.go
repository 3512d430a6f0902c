package syntax

import (
	"slices"
	"strconv"
)

// Micros is a duration or an instant of virtual time, in microseconds.
type Micros int64

// Units of virtual time.
const (
	Microsecond Micros = 1
	Millisecond        = 1000 * Microsecond
	Second             = 1000 * Millisecond
)

// String returns m as the language writes it: a whole number of the largest unit that fits.
func (m Micros) String() string {
	switch {
	case m%Millisecond != 0:
		return strconv.FormatInt(int64(m), 10) + "us"
	case m == 0 || m%Second != 0:
		return strconv.FormatInt(int64(m/Millisecond), 10) + "ms"
	}
	return strconv.FormatInt(int64(m/Second), 10) + "s"
}

// Span is an inclusive range of times; a single time has Lo == Hi.
type Span struct {
	Lo, Hi Micros
}

// Header holds the settings of a run. The language's defaults are overridden by the shared setup
// lines at the top of the file, and those by the setup lines of the run's `case` block.
type Header struct {
	Version  int // the language version, always 1
	Title    string
	About    []string // one element per `about` line
	Cites    []string
	Protocol Protocol
	Roles    []Role
	Nodes    []string // every node once, in the order in which the roles name them
	Machine  Machine
	Words    string // the diagram's notation: lamport, karp, lin, marshall, eth or meling
	Seed     uint64
	Network  Network
	Links    []Link // in text order; a later link overrides an earlier one
	DiskSync Micros // how long a write takes to become durable
	Timeout  Span
	Detector Detector
	Retry    Retry
	ByHand   bool   // `schedule by-hand`: nothing happens unless a step says so
	Until    Micros // when a timed run ends; 0 means when the cluster is idle
}

// Protocol is the name of a protocol and its options, as written.
type Protocol struct {
	Pos     Pos
	Name    string
	Options []Option
}

// Option is a setting of the form `key=a,b`. It has at least one value.
type Option struct {
	Key    string
	Values []string
}

// Get returns the values of the option named key, or nil.
func (p *Protocol) Get(key string) []string {
	for _, o := range p.Options {
		if o.Key == key {
			return o.Values
		}
	}
	return nil
}

// Role is one role line: servers, proposers, acceptors, learners, clients, coordinator,
// participants or spares, and the nodes that it names. Servers have every role but client.
type Role struct {
	Name  string
	Nodes []string
}

// Role returns the nodes that have the named role, or nil. The caller must not modify the result.
func (h *Header) Role(name string) []string {
	for _, r := range h.Roles {
		if r.Name == name {
			return r.Nodes
		}
	}
	return nil
}

// Has reports whether a role line names the node.
func (h *Header) Has(node string) bool { return slices.Contains(h.Nodes, node) }

// Machine is the state machine and its initial values: `register x=0`.
type Machine struct {
	Name  string // log, register, lock, bank, kv, dice
	Start []Option
}

// Network holds the settings that apply to every link.
type Network struct {
	Delay     Span
	Loss      int // percent, 0..100
	Duplicate int // percent, 0..100
	Self      bool
	Reorder   bool
	Topology  string // the initial topology; empty means fully connected
	Bandwidth Bits   // per direction of each link; 0 means unlimited
}

// Link overrides the network settings from each node in From to each node in To. A nil Delay, or a
// negative Loss or Duplicate, keeps the network's setting.
type Link struct {
	Pos       Pos
	From, To  []string
	Both      bool // `<->`
	Delay     *Span
	Loss      int
	Duplicate int
	Reorder   bool
	Bandwidth Bits // 0 keeps the network's setting
}

// DetectorKind selects a failure detector.
type DetectorKind uint8

// The failure detectors.
const (
	DetectorNone     DetectorKind = iota // nodes suspect each other only through `suspects` steps
	DetectorAccurate                     // a node is suspected Detector.Time after it crashes
	DetectorPings                        // nodes ping every Detector.Time, and suspect silent nodes
)

// Detector holds the settings of the failure detector.
type Detector struct {
	Kind DetectorKind
	Time Micros
}

// RetryKind selects the servers to which a client resends a command.
type RetryKind uint8

// The values of RetryKind.
const (
	RetryNever RetryKind = iota
	RetrySame
	RetryNext
	RetryAll
)

// Retry says how long a client waits for a reply, and where it then resends the command.
type Retry struct {
	Kind RetryKind
	Time Micros
}

// defaultHeader returns the header of an empty text in version 1 of the language.
func defaultHeader() Header {
	return Header{
		Version: 1,
		Machine: Machine{Name: "log"},
		Words:   "lamport",
		Seed:    1,
		Network: Network{Delay: Span{10 * Millisecond, 10 * Millisecond}},
		Timeout: Span{100 * Millisecond, 200 * Millisecond},
	}
}
