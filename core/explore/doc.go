// Package explore is a supporting package that implements an explicit-state model checker. It
// visits every reachable state of a model in breadth-first order, and finds a shortest path to a
// state that violates a property.
//
// To search the runs of a protocol, use [github.com/synodlab/synod/core/scenario].
//
// A [Model] defines states, each a fixed number of 64-bit words, and the transitions between them.
// The models [Soup] and [Actors] run real protocol code in a sim.World. Package models holds
// published specifications, which test the search itself. The search assumes that a model is
// deterministic: the same state must always have the same transitions.
//
// # Exactness
//
// The search stores every state in full and compares all of its words. It uses no fingerprints, so
// it never mistakes one state for another. If a search ends with Result.Bounded empty and no
// violation, it has expanded every reachable state, that is, generated all of that state's
// successors. States are numbered in the order in which they are found, so the path to the first
// violation is a shortest one. That order, and therefore every count in a [Result], is independent
// of the budget passed to [Search.Run], the number of workers, and the machine.
//
// Result.Generated counts transitions as TLC, the TLA+ model checker, does: one for each way in
// which an action is enabled, including steps that change nothing, and one for each initial state.
// Result.Depth counts levels, with the initial states at level 1. A terminal state is one that no
// transition changes.
//
// With a [Symmetric] model, one state represents its orbit: all states that differ from it only by
// a renaming. The counts are then counts of orbits, but a reported path is still a real path of the
// model.
//
// The search reproduces the following counts, each of which is a test in package models. TLC and
// Stateright report the first two columns; the last two come from this package.
//
//	model                                 distinct  generated  depth  orbits
//	Paxos.tla, 1 acceptor                       25         82      9
//	Paxos.tla, 3 acceptors, ballots 0..1     3,921     23,563     17     443
//	Paxos.tla, 3 acceptors, ballots 0..2   185,369  1,361,380     25  17,153
//	Voting.tla, ballots 0..2                 6,752                16     686
//	VoteProof.tla                            6,962
//	SimplifiedFastPaxos/Paxos.tla                      13,290     22   1,207
//	TwoPhase.tla, 3 managers                   288      1,146     11      80
//	TwoPhase.tla, 5 managers                 8,832     58,146     17     314
//	TwoPhase.tla, 6 managers                50,816    402,306     20     553
//	TCommit.tla, 3 managers                     34         94      7
//	Stateright's paxos, 2 clients           16,668     32,971     21
//
// For TwoPhase with 5 managers and symmetry, Stateright reports 665 states. It sorts by only a part
// of the state, so it keeps several states of some orbits.
//
// # Limits
//
// If a limit stops the search, Result.Bounded names it, and nothing is known about the states
// beyond it. A depth limit is reported only if the last level has a successor that is a new state.
// The search cannot report the bounds that are built into a model: showing that Paxos is safe with
// three ballots says nothing about four. For example, a learner that adds up the votes of different
// ballots is safe with three ballots, but fails in 20 steps with four.
//
// # Cost
//
// Each state takes its own words, 5 to 11 bytes of hash table, two bits that identify its parent,
// and one bit that says whether a decided state is reachable from it. If the model is a [Sleeper],
// a state also has a sleep set until it is expanded. Actions are not stored; a path is
// reconstructed by running the model again.
//
// [Search.Run] does a limited amount of work on the calling goroutine, so that a single-threaded
// program can report progress and stop between calls. For a parallel search, see [Search.Tasks].
//
// # A small example
//
// Consider Paxos with two proposers and one acceptor, searched with [Actors]. P1 may start a round
// with number 0, P2 a round with number 1, and both propose the same value. A state consists of the
// local state of each node, the set of all messages sent so far, and the history, which holds the
// facts that the checks need. The search finds 25 states.
//
// It begins with the two transitions of the initial state: P1 starts, or P2 starts. Now take the
// state A, in which P1 has started and the acceptor has promised. Two things can happen next, at
// two different nodes:
//
//	                   A   promise 0 is on its way to P1
//	 promise 0 arrives / \ P2 starts number 1
//	                  B   C
//	P2 starts number 1 \ / promise 0 arrives: not taken
//	                   D
//
// The two steps commute: both orders lead to D. B was found before C, so it is expanded first, and
// D is found from B. In C, the arrival of promise 0 is therefore "asleep": the search skips it,
// because it leads to a state that is already known. The set of such steps is the sleep set of C.
//
// Not all steps commute. Suppose that both prepares are on their way to the acceptor. If prepare 0
// arrives first, both are promised. If prepare 1 arrives first, prepare 0 is rejected, which gives
// a different state. Two steps at the same node put each other to sleep only if the search has
// tried both orders at that node and found the same result.
//
// The model has 56 transitions, counting one for the initial state. The search takes 28 of the
// others and skips 27. The result is still exact, because skipping a step never hides a state, only
// a second path to it: all 25 states are found, stored and checked. Skipped transitions are
// counted, so a Result describes the full graph.
//
// # Glossary
//
//	expand       to generate all successors of a state
//	candidate    a successor that has not yet been looked up among the known states
//	actor        one node, with all local states in which the search has found it
//	effect       the result of one event at an actor: its next local state, messages and facts
//	fact         a trace record without its timestamp
//	chain        the facts that one event produces, in order
//	history      the facts so far, to the extent that the checks need them
//	independent  said of two deliveries to one actor that commute in a local state
//	sleep set    the steps of a state that lead only to states that are found anyway (Godefroid)
//	round        one proposal number or one attempt of a proposer, in a [Soup]
//	quorum       a minimal set of replies that lets a proposer proceed, in a [Soup]
//	renaming     a permutation of acceptors and values that leaves the model unchanged ([Fold])
//	image        the result of applying a renaming to a state, message or fact
//	orbit        the set of all images of a state
//	stuck        said of a state from which no decided state is reachable
//
// # Searching real processes
//
// A [Scene] is a simulator world together with bounds on what may happen in it. The search runs
// each process once for every pair of a local state and an event, and caches the effect. A global
// state is therefore only a few numbers: the ID of each node's local state, the ID of the history
// so far, and a set of messages. Two local states are equal if the simulator encodes them
// identically, including the process, its disk, its timers, and the messages that it holds back
// until a write is durable. The search thus checks the production code, with the simulator's own
// model of disks and timers.
//
// # Transitions
//
// A transition is the delivery of a message or the completion of a node's pending writes. If the
// bounds allow it, a transition may also be a proposer starting a round, a timer firing, a node
// suspecting another, a server starting an election, a crash (in which any prefix of the pending
// writes may survive), or a restart, perhaps with a wiped disk. A crash with an immediate restart is
// a single transition. Nothing else happens, and no time passes. A process that compares its clock
// with a deadline, as the production replica does, therefore finds nothing due when its timer fires.
//
// A complete search has covered every behavior that the bounds allow only if it uses [Actors] with
// Scene.FreeBallots and Scene.Whole. Otherwise it restricts which proposer uses which number, and
// may deliver no votes. Package scenario decides when those shortcuts are sound.
//
// By default, a delivered message stays in the set of messages. This set only grows, and models
// loss, delay, duplication and reordering at once. With Bounds.Once, a delivery removes the message
// instead, and losses and duplicates are separate transitions with their own bounds.
//
// # Replies that wait for the disk
//
// A reply that waits for a write is part of the node's local state. If messages stay in the set, a
// node does not queue a reply that equals one that is already waiting ([sim.World.Keep]), so
// redelivering a request before the write completes is not a transition. Otherwise equal replies
// would pile up, and so would the node's local states.
//
// This loses no behavior. Consider two nodes that are identical, except that one holds a second,
// later copy of some replies. Every event has the same effect on both. When their writes complete,
// both send the same set of messages, because each second copy waits for the same record as the
// first or for a later one, and a crash that preserves a record also preserves all earlier ones. So
// after any event the nodes again differ at most in such copies. The copies have no effect, because
// messages and facts are both sets. They could only fill the outbox and cause another reply to be
// dropped, which is equivalent to that reply never being delivered.
//
// # The state graph of Paxos.tla
//
// If each node has a single role and messages stay in the set, [Soup] searches single-value Paxos
// with the same states and transitions as Lamport's specification. A proposer has no local state
// there; it is represented by the messages that it has sent. It may start a round at any time, and
// each start counts as a transition. Once the set holds enough promises for its number, it sends
// its accepts, once. There is one such transition for each minimal quorum of promises and, to match
// TLC's counts, for each promise in that quorum that reports the highest number. The search
// determines the accepts by delivering exactly those promises to the real proposer. If the proposer
// sends accepts only to acceptors that have promised, the accept for a late promise is a separate
// transition. A duplicate prepare that gets the same reply as before is not a transition, but a
// duplicate accept is. With three acceptors, two values and the production code, this gives the
// published counts: 3,921 states (23,563 generated, depth 17) for two proposal numbers, and 185,369
// (1,361,380 generated, depth 25) for three.
//
// Learners have no local state either. As soon as a learner could learn a value from some subset of
// the messages, the search records the fact that it has. No other node learns. With several
// learners, each value is assigned to one of them. With a single learner, two values that it could
// learn give two facts, although any one run shows only one of them.
//
// If the bounds give attempts instead of proposal numbers, each proposer has its own value and
// takes its next number each time it starts over. It can send accepts only for its current attempt,
// and only once. Executing a value after a quorum has accepted it is a transition, and the state
// includes the set of executed values. This models Wattenhofer's Algorithm 1.13, which has 194
// states (457 generated) with one ticket per client and 24,439 (74,509 generated) with two.
//
// A proposer can be represented by its messages under most protocol options, but not all. Where it
// cannot, the caller must set Scene.Whole. That case and all other scenes use [Actors], in which
// every node has a local state and every delivery is a transition.
//
// # Symmetry
//
// In a Soup, one state can represent all states that differ only by a renaming of the acceptors, or
// of the values if any round may propose any value ([Fold]). With 3 acceptors and two or three
// proposal numbers, that leaves 857 and 34,113 states when renaming acceptors, 2,001 and 93,049
// when renaming values, and 443 and 17,153 when renaming both. With 4 acceptors and two numbers, it
// leaves 1,622 states when renaming acceptors and 834 when renaming both. Depths, verdicts and the
// lengths of shortest paths do not change, and the sizes of the orbits add up to the size of the
// full graph. Values cannot be renamed in a scene with attempts or with several learners.
//
// # Checks
//
// The search evaluates the safety checks of package check on facts, which are trace records without
// their timestamps. A state includes the ID of its history, which consists of the set of facts, the
// checks that have failed, and as much of the order of the facts as can affect a later verdict
// ([check.Judge.AppendMemory]). Only the facts that the enabled checks need are kept, so enabling
// more checks may increase the number of states. In Lamport's graph the facts follow from the
// messages and add no states. With attempts, the stable check adds which node executed a value
// (24,979 states instead of 24,439). Checks that package check evaluates only at the end of a run
// are evaluated in every state, because a run could end there.
//
// # Completed searches
//
// The following searches use a Soup with three production acceptors, two values, disk writes that
// take time, and crashes that lose any suffix of the pending writes. All of them pass the checks
// chosen-once, promise and safe-proposal, and a decision is reachable from every state.
//
//	numbers  crashes    distinct    generated  depth
//	0..0           2       6,639       40,609     16
//	0..1           0      30,175      174,375     24
//	0..1           1     253,985    1,677,131     26
//	0..1           2     945,018    6,942,115     27
//	0..2           0   1,798,302   12,741,427     34
//	0..2           1  19,451,643  150,297,274     36
//	0..2           2  92,565,117  772,785,547     38
//
// With two numbers and no crashes, the sets of messages are exactly those of the 3,921 states of
// Paxos.tla. An acceptor that replies before its record is durable breaks its promise in 5 actions,
// and lets two values be chosen in 13 (B-01).
//
// The tests of package scenario repeat these further searches:
//
//   - Three production acceptors and two proposers, with two numbers, two values, writes that take
//     time, one crash that loses any suffix of them, and each message delivered once: 3,057,523
//     states, 11,610,477 generated, depth 32, safe. No decision is reachable from 26,944 of these
//     states.
//   - The production replica, with a gap before a chosen slot and a new leader: 3,540 states. In
//     every final state the chosen value is still in its slot.
//   - The replica while a member leaves and a command arrives: 3,072,592 states, safe.
//   - The replica with two commands in flight: 318,818 states to depth 11, and 626,141 states to
//     depth 10 after another leader has started. Both are safe.
//   - The replica with one command, one election, and one crash without a restart: 3,300,150
//     states, safe.
package explore
