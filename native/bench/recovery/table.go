package main

import (
	"context"
	"time"
)

// A fault is one row of the table.
type fault struct {
	name string // for -rows and the report
	// begin causes the fault, and returns once it has evidence that the fault has taken effect.
	begin  beginFunc
	hits   victims
	length time.Duration
	// limit is the longest time after the fault that Synod may need to serve at every node. It
	// leaves room for a busy machine. The default is defaultLimit.
	limit time.Duration
	setup setup
	shows symptom
	// impact is set if the row also reports what clients noticed during the fault.
	impact *impact
}

type beginFunc func(*round, context.Context) (end func() error, err error)

// victims lists the voters that a fault hits, by their distance from the leader.
type victims []int

// replicaDistance stands for the replica in a list of victims.
const replicaDistance = -1

var (
	theLeader         = victims{0}
	oneFollower       = victims{1}
	twoFollowers      = victims{1, 2}
	leaderAndFollower = victims{0, 1}
	allThree          = victims{0, 1, 2}
	theReplica        = victims{replicaDistance}
	allFive           = victims{0, 1, 2, 3, 4}
)

const (
	sec          = time.Second
	defaultLimit = 5 * sec
	// slowLimit applies if a node must first restart, or notice by itself that something changed.
	slowLimit = 15 * sec
	// patience is how long a round waits for the nodes, so that it can report a missed limit.
	patience = 60 * sec
)

// faults is the table of faults.
var faults = []fault{
	// Processes.
	{
		name:   "kill",
		begin:  (*round).kill,
		hits:   theLeader,
		length: 3 * sec,
		impact: &killImpact,
		shows:  nodeDown,
	},
	{
		name:   "kill-all",
		begin:  (*round).kill,
		hits:   allThree,
		length: 2 * sec,
		limit:  slowLimit,
		shows:  allDown,
	},
	// This freeze outlasts the TTL of the locks.
	{
		name:   "freeze",
		begin:  (*round).freeze,
		hits:   theLeader,
		length: 12 * sec,
		impact: &freezeImpact,
		shows:  nodeDown,
	},
	{
		name:   "freeze-follower",
		begin:  (*round).freeze,
		hits:   oneFollower,
		length: 30 * sec,
		setup:  withPasswords,
		shows:  nodeDown,
	},
	{name: "freeze-all", begin: (*round).freeze, hits: allThree, length: 15 * sec, shows: allDown},
	{
		name:   "empty",
		begin:  (*round).wipe,
		hits:   oneFollower,
		limit:  30 * sec,
		setup:  withAutoReplace,
		impact: &emptyImpact,
	},
	{
		name:   "sessions-kill",
		begin:  withSessions((*round).kill),
		hits:   theLeader,
		length: 4 * sec,
	},
	{
		name:   "sessions-freeze",
		begin:  withSessions((*round).freeze),
		hits:   theLeader,
		length: 4 * sec,
	},

	// Restarts.
	{
		name:   "restart-rolling",
		begin:  (*round).restartInTurn,
		hits:   allThree,
		limit:  slowLimit,
		impact: &restartImpact,
	},
	{
		name:   "restart-behind",
		begin:  (*round).restartBehind,
		hits:   oneFollower,
		length: 20 * sec,
		limit:  slowLimit,
		impact: &slowStartImpact,
	},
	{
		name:   "restart-cut-off",
		begin:  (*round).restartCutOff,
		hits:   oneFollower,
		length: 15 * sec,
		limit:  slowLimit,
		impact: &slowStartImpact,
	},
	{
		name:   "restart-all",
		begin:  (*round).killAndStartFirst,
		hits:   allThree,
		length: 6 * sec,
		limit:  slowLimit,
		impact: &restartImpact,
	},

	// Full cuts. TCP retransmits after about 6, 13, 26, 53 and 107 s, so most of these cuts end
	// long before its next attempt.
	{
		name:   "cut-follower",
		begin:  (*round).isolate,
		hits:   oneFollower,
		length: 60 * sec,
		impact: &cutImpact,
		shows:  nodeCutOff,
	},
	{
		name:   "cut-leader",
		begin:  (*round).isolate,
		hits:   theLeader,
		length: 60 * sec,
		impact: &cutLeaderImpact,
		shows:  nodeCutOff,
	},
	{
		name:   "cut-leader-passwords",
		begin:  (*round).isolate,
		hits:   theLeader,
		length: 15 * sec,
		setup:  withPasswords,
		shows:  nodeCutOff,
	},
	{name: "cut-all-2s", begin: (*round).isolate, hits: allThree, length: 2 * sec},
	{
		name:   "cut-all-8s",
		begin:  (*round).isolate,
		hits:   allThree,
		length: 8 * sec,
		shows:  nodeCutOff,
	},
	{
		name:   "cut-all-15s",
		begin:  (*round).isolate,
		hits:   allThree,
		length: 15 * sec,
		shows:  nodeCutOff,
	},
	{
		name:   "cut-all-30s",
		begin:  (*round).isolate,
		hits:   allThree,
		length: 30 * sec,
		shows:  nodeCutOff,
	},
	{
		name:   "cut-all-60s",
		begin:  (*round).isolate,
		hits:   allThree,
		length: 60 * sec,
		shows:  nodeCutOff,
	},
	{
		name:   "cut-all-tls",
		begin:  (*round).isolate,
		hits:   allThree,
		length: 15 * sec,
		setup:  withTLS | withPasswords,
		shows:  nodeCutOff,
	},
	{
		name:   "cut-all-five",
		begin:  (*round).isolate,
		hits:   allFive,
		length: 15 * sec,
		setup:  withFiveNodes,
		shows:  nodeCutOff,
	},
	{
		name:   "reject-leader",
		begin:  (*round).reject,
		hits:   theLeader,
		length: 30 * sec,
		shows:  nodeCutOff,
	},

	// Partial and one-way cuts.
	{
		name:   "cut-link",
		begin:  (*round).cutLink,
		hits:   leaderAndFollower,
		length: 30 * sec,
		shows:  linkBroken,
	},
	{
		name:   "split-five",
		begin:  (*round).split,
		hits:   leaderAndFollower,
		length: 15 * sec,
		setup:  withFiveNodes,
		shows:  nodeCutOff,
	},
	{
		name:   "one-way-out",
		begin:  (*round).dropOutgoing,
		hits:   theLeader,
		length: 15 * sec,
		shows:  nodeCutOff,
	},
	{
		name:   "one-way-in",
		begin:  (*round).dropIncoming,
		hits:   oneFollower,
		length: 30 * sec,
		shows:  nodeCutOff,
	},
	{
		name:   "one-way-dials",
		begin:  (*round).dropDialed,
		hits:   oneFollower,
		length: 15 * sec,
		shows:  linkBroken,
	},

	// Forgotten connections and new addresses.
	{name: "forget-follower", begin: (*round).forget, hits: oneFollower, limit: slowLimit},
	{
		name:  "forget-all-tls",
		begin: (*round).forget,
		hits:  allThree,
		limit: slowLimit,
		setup: withTLS,
	},
	{name: "move", begin: (*round).stopAndMove, hits: oneFollower, length: 2 * sec},
	{
		name:   "move-tls",
		begin:  (*round).stopAndMove,
		hits:   oneFollower,
		length: 2 * sec,
		setup:  withTLS,
	},
	{name: "move-crashed", begin: (*round).crashAndMove, hits: theLeader, length: 2 * sec},
	{name: "move-crashed-tls", begin: (*round).crashAndMove, hits: oneFollower, setup: withTLS},

	// The first of two name servers falls silent for good, so each lookup takes 5 s.
	{
		name:   "silent-dns-kill-all",
		begin:  withSilentNameServer((*round).kill),
		hits:   allThree,
		length: 2 * sec,
		limit:  30 * sec,
		setup:  withNameServers | withTLS,
		shows:  allDown,
	},
	{
		name:   "silent-dns-cut-all",
		begin:  withSilentNameServer((*round).isolate),
		hits:   allThree,
		length: 15 * sec,
		setup:  withNameServers,
		shows:  nodeCutOff,
	},

	// Disks and space.
	{
		name:   "stall-leader",
		begin:  (*round).stallDisks,
		hits:   theLeader,
		length: 15 * sec,
		shows:  stalled,
	},
	{
		name:   "stall-all",
		begin:  (*round).stallDisks,
		hits:   allThree,
		length: 8 * sec,
		shows:  stalled,
	},
	{
		name:   "eio-follower",
		begin:  (*round).failDisks,
		hits:   oneFollower,
		length: 3 * sec,
		limit:  slowLimit,
		shows:  unwritable,
	},
	{
		name:   "eio-leader",
		begin:  (*round).failDisks,
		hits:   theLeader,
		length: 30 * sec,
		limit:  slowLimit,
		setup:  withTLS | withPasswords,
		shows:  unwritable,
	},
	{
		name:   "eio-two",
		begin:  (*round).failDisks,
		hits:   twoFollowers,
		length: 3 * sec,
		limit:  slowLimit,
		shows:  unwritable,
	},
	{
		name:   "eio-all",
		begin:  (*round).failDisks,
		hits:   allThree,
		length: 3 * sec,
		limit:  slowLimit,
		shows:  unwritable,
	},
	{
		name:   "device-ext4",
		begin:  (*round).failDevices,
		hits:   theLeader,
		length: 2 * sec,
		limit:  slowLimit,
		setup:  withExt4,
	},
	{
		name:   "device-xfs",
		begin:  (*round).failDevices,
		hits:   theLeader,
		length: 2 * sec,
		limit:  slowLimit,
		setup:  withXFS,
	},
	{
		name:   "full-disk",
		begin:  (*round).fillDisks,
		hits:   oneFollower,
		length: 8 * sec,
		limit:  slowLimit,
		setup:  withSmallDisks,
		shows:  diskFull,
	},
	{
		name:   "full-disk-all",
		begin:  (*round).fillDisks,
		hits:   allThree,
		length: 8 * sec,
		limit:  slowLimit,
		setup:  withSmallDisks,
		shows:  diskFull,
	},
	{
		name:   "full-store",
		begin:  (*round).fillStore,
		hits:   allThree,
		length: 3 * sec,
		limit:  slowLimit,
		setup:  withSmallQuota,
		shows:  storeFull,
	},

	// A leader that is slow, but keeps working.
	{
		name:   "slow-links",
		begin:  (*round).delayLinks,
		hits:   theLeader,
		length: slowFaultLength,
		impact: &hiddenSlownessImpact,
		shows:  linksSlow,
	},
	{
		name:   "slow-disk",
		begin:  (*round).delaySyncs,
		hits:   theLeader,
		length: slowFaultLength,
		impact: &remainingSlownessImpact,
	}, // strace slows all of the leader's system calls
	{
		name:   "slow-loss",
		begin:  (*round).losePackets,
		hits:   theLeader,
		length: slowFaultLength,
		limit:  slowLimit,
		impact: &remainingSlownessImpact,
	},
	{
		name:   "slow-cpu",
		begin:  (*round).starve,
		hits:   theLeader,
		length: slowFaultLength,
		impact: &remainingSlownessImpact,
	},

	// Clusters that etcd has no counterpart for. The previous release may be slow to reconnect.
	{
		name:   "witness-cut-leader",
		begin:  (*round).isolate,
		hits:   theLeader,
		length: 15 * sec,
		setup:  withWitness | withTLS,
		shows:  nodeCutOff,
	},
	{
		name:   "witness-cut-link",
		begin:  (*round).cutLink,
		hits:   leaderAndFollower,
		length: 15 * sec,
		setup:  withWitness | withTLS,
		shows:  nodeCutOff,
	},
	{
		name:   "witness-cut-all",
		begin:  (*round).isolate,
		hits:   leaderAndFollower,
		length: 30 * sec,
		setup:  withWitness | withTLS,
		shows:  nodeCutOff,
	},
	{
		name:   "witness-cut-in-use",
		begin:  (*round).isolateFromWitness,
		hits:   theLeader,
		length: 15 * sec,
		setup:  withWitness | withTLS,
		shows:  noLeader,
	},
	{
		name:   "replica-kill",
		begin:  (*round).kill,
		hits:   theReplica,
		length: 3 * sec,
		limit:  slowLimit,
		setup:  withReplica,
		shows:  replicaAway,
	},
	{
		name:  "replica-empty",
		begin: (*round).wipe,
		hits:  theReplica,
		limit: slowLimit,
		setup: withReplica | withAutoReplace,
	},
	{
		name:   "replica-cut",
		begin:  (*round).isolate,
		hits:   theReplica,
		length: 15 * sec,
		setup:  withReplica | withTLS,
		shows:  replicaAway,
	},
	{
		name:   "replica-kill-voters",
		begin:  (*round).kill,
		hits:   allThree,
		length: 3 * sec,
		limit:  slowLimit,
		setup:  withReplica,
		shows:  noLeader,
	},
	{
		name:   "mixed-cut-all",
		begin:  (*round).isolate,
		hits:   allThree,
		length: 8 * sec,
		limit:  slowLimit,
		setup:  withPreviousLeader,
		shows:  nodeCutOff,
	},
	{
		name:   "mixed-kill",
		begin:  (*round).kill,
		hits:   theLeader,
		length: 3 * sec,
		setup:  withPreviousLeader | withTLS,
		shows:  nodeDown,
	},
	{
		name:   "mixed-eio",
		begin:  (*round).failDisks,
		hits:   oneFollower,
		length: 3 * sec,
		limit:  slowLimit,
		setup:  withPreviousLeader,
		shows:  unwritable,
	},
}
