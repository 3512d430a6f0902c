package account

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// firstEra is the number of the configuration with which a cluster is created.
const firstEra = 1

// A config is a set of voters, from the time at which a recording first shows it.
type config struct {
	from   Time
	era    int64
	disks  map[uint8]string // the incarnation of each voter
	voters []uint8
	// witnesses are the voters that have no recorder. An older release does not name them.
	witnesses []uint8
	// accept is the size of an accept quorum, and smallest that of either kind of quorum.
	accept, smallest int

	isChange  bool // it has replaced another at that time, rather than being first seen then
	isLate    bool // a node has learned it while catching up, so it may be no older than that
	isGuessed bool // no recording names the voters
}

// findConfigs finds the configurations, in the order of their times and their numbers.
func (h *History) findConfigs() {
	var seen []config
	for _, n := range h.nodes {
		for _, p := range n.processes {
			seen = append(seen, n.configsSeenBy(p)...)
		}
	}
	slices.SortStableFunc(seen, func(a, b config) int { return cmp.Compare(a.from, b.from) })

	for _, c := range seen {
		last := len(h.configs) - 1
		switch {
		case last < 0 || c.era > h.configs[last].era:
			h.configs = append(h.configs, c)
		case c.era == h.configs[last].era && c.from-h.configs[last].from < h.patience:
			// A new voter can learn of its admission a moment before the others.
			h.configs[last].isChange = h.configs[last].isChange || c.isChange
		}
	}

	// Without a recorded change, the first known voters have been the voters all along.
	switch {
	case len(h.configs) == 0 || h.configs[0].isChange:
		h.configs = slices.Insert(h.configs, 0, h.guessConfig())
	case h.configs[0].isLate:
		// The recorded nodes may have had no vote yet, and any other node may have been the only voter.
		unknown := h.guessConfig()
		unknown.smallest = 1
		h.configs = slices.Insert(h.configs, 0, unknown)
	}
	h.configs[0].from = 0
}

// configsSeenBy returns the configurations that a process has learned of. A process that has not
// voted yet may be replaying old changes, so of those only the last one counts, and not as a change.
func (n *node) configsSeenBy(p *process) (seen []config) {
	isCurrent := p.beginning == beganEarlier
	for i := range p.events {
		e := &p.events[i]
		switch e.Kind {
		case trace.Promise, trace.Accept, trace.Lead:
			isCurrent = true
		case trace.Configure:
			quorums, isRepeated := strings.CutSuffix(n.Note(e), events.Repeated)
			c, ok := parseConfig(n.Value(e), quorums)
			if !ok {
				continue
			}
			c.witnesses = n.Witnesses(e)
			c.from = e.At
			c.era = int64(e.Ballot)
			// A repetition adds nothing, and must not replace the earlier sighting.
			if isRepeated && len(seen) > 0 && seen[len(seen)-1].era == c.era {
				continue
			}
			c.isChange = isCurrent && !isRepeated
			if !isCurrent {
				c.isLate = c.era > firstEra && (p.beginning == beganEmpty || len(seen) > 0)
				seen = seen[:0]
			}
			seen = append(seen, c)
		}
	}
	return seen
}

// parseConfig parses voters such as "1 2 3.2", and quorums such as "quorums 2/2".
func parseConfig(voters, quorums string) (c config, ok bool) {
	c.disks = map[uint8]string{}
	for voter := range strings.FieldsSeq(voters) {
		name, incarnation, _ := strings.Cut(voter, ".")
		id, err := strconv.ParseUint(name, 10, 8)
		if err != nil {
			return c, false
		}
		c.disks[uint8(id)] = incarnation
	}
	c.voters = slices.Sorted(maps.Keys(c.disks))

	first, second, _ := strings.Cut(strings.TrimPrefix(quorums, "quorums "), "/")
	prepare, _ := strconv.Atoi(first)
	c.accept, _ = strconv.Atoi(second)
	c.smallest = min(prepare, c.accept)
	return c, c.smallest > 0 && len(c.voters) > 0
}

// guessConfig takes every node that sends or gets heartbeats for a voter. It assumes that a leader works
// as long as it has any follower, because some of those nodes may have no vote.
func (h *History) guessConfig() config {
	known := map[uint8]bool{}
	for _, n := range h.nodes {
		known[n.Node] = true
		for i := range n.Events {
			if e := &n.Events[i]; e.IsBeat {
				known[e.Peer] = true
			}
		}
	}
	return config{
		voters:    slices.Sorted(maps.Keys(known)),
		accept:    min(len(known), 2),
		smallest:  len(known)/2 + 1,
		isGuessed: true,
	}
}

// beginsWithFirstConfig reports whether the recordings may begin before any change of membership.
func (h *History) beginsWithFirstConfig() bool {
	return !slices.ContainsFunc(h.configs[:min(len(h.configs), 2)], func(c config) bool {
		return c.isLate && h.configs[0].isGuessed
	})
}

// isWitness reports whether a recording names a node as a witness.
func (h *History) isWitness(id uint8) bool {
	return slices.ContainsFunc(h.configs, func(c config) bool { return slices.Contains(c.witnesses, id) })
}

// isFounder reports whether a node is among the first known voters.
func (h *History) isFounder(id uint8) bool { return slices.Contains(h.configs[0].voters, id) }

func (h *History) configAt(at Time) *config {
	next, _ := slices.BinarySearchFunc(h.configs, at+1, func(c config, at Time) int {
		return cmp.Compare(c.from, at)
	})
	return &h.configs[max(next-1, 0)]
}

// removalOf returns when a node loses its vote for good, or at least for the time that follows the
// given moment. It returns forever if the node keeps its vote, or never had one.
func (h *History) removalOf(id uint8, after Time) Time {
	removal := forever
	wasVoter := false
	for _, c := range h.configs {
		isVoter := slices.Contains(c.voters, id)
		switch {
		case isVoter && c.from <= after:
			removal = forever
		case wasVoter && !isVoter:
			removal = min(removal, c.from)
		}
		wasVoter = isVoter
	}
	return removal
}
