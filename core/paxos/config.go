package paxos

import "errors"

// Config holds the settings with which a replica is opened.
type Config struct {
	// Genesis is the cluster's initial configuration, and must be the same on all nodes.
	Genesis Genesis
	// Node is the ID of this node.
	Node NodeID
	// Life may be left 0, because the replica derives its incarnation from Disk, the log and the
	// configurations. A value of 1 asserts that Disk is the original disk of an initial member. A
	// log that was begun with 1 can be opened with 0, but not the other way around.
	Life Life
	// Disk identifies this node's log. Generate it randomly with the log, and store it there. A
	// disk that is not in Genesis.Founders votes only after [Replica.Reconfigure] has added it.
	Disk DiskID
	// Seed randomizes the election timeout, and should differ between nodes. The replica uses no
	// other randomness.
	Seed uint64
	// Election is the minimum time without a leader before this node starts an election. The actual
	// timeout is random, and up to about twice as long. The default is one second.
	Election Time
	// Beat is the interval between a leader's heartbeats, and between retransmissions. The default
	// is Election / 10.
	Beat Time
	// Delay is added to the election timeout, which makes this node less likely to become leader.
	// It may be at most one hour. It does not apply while the node has lost votes.
	//
	// Scenarios and recordings use it. A real node should call [Replica.Transfer] to prefer another
	// leader, because a delay also prolongs the outage when only this node can lead.
	Delay Time
	// Lease is how long an acceptor refuses promises to other nodes after it has confirmed a
	// leader's reads. It must be the same on all nodes, and 0 disables leases. Drift is the maximum
	// amount by which the clocks of two nodes can diverge during one lease.
	Lease, Drift Time
	// Contacts are nodes that receive this node's heartbeats in addition to the known voters. A new
	// node that is not in any configuration yet uses them to find the cluster.
	Contacts NodeSet
	// Rules should be left 0, which selects the newest rules for progress. A value of 2 also
	// selects today's rules. [RulesOfRelease03] and [RulesOfRelease04] reproduce the runs of those
	// releases. Nodes with different rules work in one cluster, and a node may change its rules
	// when it restarts.
	Rules uint8
}

// These values of [Config.Rules] select earlier rules for progress, with which stored recordings
// and scenarios replay. They are as safe as the newest rules, but can leave a cluster unavailable.
//
// While the leader has such rules, a driver that has reported lost votes must propose commands
// until the slots of those votes are chosen. Otherwise one more failure can prevent every election.
const (
	// RulesOfRelease04 selects version 1 of the rules. It ignores [Replica.Suspect], and may elect
	// no leader after a disk has lost votes, or beside a replaced disk that keeps running.
	RulesOfRelease04 uint8 = 1
	// RulesOfRelease03 selects version 0. In addition, it never reports [Output.Settled], fetches
	// missed entries from several peers at once, and recovers more slowly with a witness. No node
	// can rely on Settled while a voter has this version.
	RulesOfRelease03 uint8 = 255
)

// newestRulesVersion is the version of the rules that a Config selects by default.
const newestRulesVersion = 2

// rulesVersion returns the version of the rules that c selects. Versions count from 0, and
// recordings store them.
func (c *Config) rulesVersion() uint8 {
	switch c.Rules {
	case 0:
		return newestRulesVersion
	case RulesOfRelease03:
		return 0
	}
	return c.Rules
}

// setRulesVersion makes c select the given version of the rules.
func (c *Config) setRulesVersion(version uint8) {
	c.Rules = version
	if version == 0 {
		c.Rules = RulesOfRelease03
	}
}

const (
	defaultElectionTimeout Time = 1_000_000_000
	oneHour                     = 3600 * defaultElectionTimeout
	oneMicrosecond         Time = 1000
)

var (
	errInvalidOwnNodeID = errors.New("paxos: config: Node must be less than MaxNodes (16)")
	errNotOriginalDisk  = errors.New(
		"paxos: config: this is not the node's original disk; a disk that was wiped or replaced must rejoin as a new incarnation")
	errInvalidTimeouts = errors.New(
		"paxos: config: Beat must be positive and less than Election, Election must be at most an hour, and Delay must be between 0 and an hour")
	errElectionTimeoutUnit = errors.New(
		"paxos: config: Election must be at least a microsecond; its unit is nanoseconds")
	errUnknownRules = errors.New(
		"paxos: config: Rules names an unknown version of the rules; leave it 0 for the newest")
	errInvalidLeaseDuration = errors.New(
		"paxos: config: Lease must be greater than 2 x Beat + Drift and at most an hour, and Drift must not be negative; set both to 0 to disable leases")
)

// Check returns the error that Open would return for c, without allocating a replica.
func (c *Config) Check() error {
	config := *c
	return config.validate()
}

// validate validates c and fills in the defaults.
func (c *Config) validate() error {
	if c.Election == 0 {
		c.Election = defaultElectionTimeout
	}
	if c.Beat == 0 {
		c.Beat = c.Election / 10
	}

	usesLease := c.Lease != 0 || c.Drift != 0
	switch {
	case c.Node >= MaxNodes:
		return errInvalidOwnNodeID
	case c.rulesVersion() > newestRulesVersion:
		return errUnknownRules
	case c.Election > 0 && c.Election < oneMicrosecond:
		return errElectionTimeoutUnit
	case c.Beat <= 0 || c.Beat >= c.Election || c.Election > oneHour:
		return errInvalidTimeouts
	case c.Delay < 0 || c.Delay > oneHour:
		return errInvalidTimeouts
	case usesLease && (c.Drift < 0 || c.Lease > oneHour || c.Lease <= 2*c.Beat+c.Drift):
		return errInvalidLeaseDuration
	}

	if err := c.Genesis.validate(); err != nil {
		return err
	}

	founder := c.Genesis.Founders[c.Node]
	// A wiped disk has lost its promises and votes. If it voted under the old incarnation, it could
	// break those promises and let a second value be chosen (B-11).
	if c.Life == 1 && founder != (DiskID{}) && founder != c.Disk {
		return errNotOriginalDisk
	}
	return nil
}

// electionJitter returns the limit of the random part of the election timeout.
func (c *Config) electionJitter() Time { return min(c.Election, 5*c.Beat) }

// Bytes estimates how much memory a replica with this configuration uses. Open allocates all of it,
// except that payload buffers of several MiB grow on demand.
func (c *Config) Bytes() int { return int(min(c.Genesis.Limits.replicaBytes(), maxInt)) }

// appendNodeIdentity appends the payload of a Format record, which identifies the owner of a log.
// It holds the node ID, the incarnation, the disk ID and the cluster's initial configuration.
func (c *Config) appendNodeIdentity(dst []byte) []byte {
	dst = append(dst, byte(c.Node))
	dst = byteOrder.AppendUint16(dst, uint16(c.Life))
	dst = append(dst, c.Disk[:]...)
	return c.Genesis.AppendTo(dst)
}
