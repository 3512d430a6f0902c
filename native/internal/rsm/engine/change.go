package engine

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/request"
	"github.com/synodlab/synod/native/internal/rsm/status"
)

// Change changes the members, wherever the leader is. If witness is not "", it is the address of a
// witness that is to be added. The Change of package node documents the result.
func (n *Node) Change(ctx context.Context, c member.Change,
	witness string) (paxos.Governed, error) {
	if !c.Valid() {
		return paxos.Governed{}, refusal("%v of node %d: no such thing", c.Op, c.Node)
	}
	var err error
	switch {
	case witness != "":
		err = n.planWitness(ctx, &c, witness)
	case c.Op == member.Add && c.Address != "":
		err = n.planLearner(ctx, c.Node, c.Address)
	case c.Op == member.Add:
		err = n.liftRemoval(ctx, c.Node)
	case c.Op == member.Remove:
		return n.remove(ctx, c)
	}
	if err != nil {
		return paxos.Governed{}, err
	}
	return n.changeConfiguration(ctx, c)
}

// changeConfiguration has the leader make a change.
func (n *Node) changeConfiguration(ctx context.Context, c member.Change) (paxos.Governed, error) {
	if n.loop.removals.out.Load() {
		return paxos.Governed{}, base.ErrRemoved
	}
	call := request.NewCall()
	change := request.NewChange(c, call)
	if !n.inbox.call(func() { n.loop.changes.Add(change) }) {
		return paxos.Governed{}, base.ErrStopped
	}
	if _, err := call.Wait(ctx, n.cfg.Env, nil); err != nil {
		return paxos.Governed{}, err
	}
	if c.Op != member.Lead && n.cfg.Dialect.Released {
		n.flushOlderVoters(ctx)
	}
	return change.Governed(), nil
}

// flushOlderVoters has a command without effect chosen. Voters that run an earlier version write
// their chosen prefix only together with a vote, so this makes a change durable there too.
func (n *Node) flushOlderVoters(ctx context.Context) {
	ctx, cancel := n.cfg.Env.WithTimeout(ctx, request.ChangeGrace)
	defer cancel()
	_, _ = n.Do(ctx, n.cfg.Dialect.Noop) // the change is made whether this succeeds or not
}

// planWitness has the log tell all nodes where the witness of a change is. They dial it, and the
// leader can then give it a vote like any other disk that is connected.
func (n *Node) planWitness(ctx context.Context, c *member.Change, url string) error {
	if err := member.CheckWitnessURL(url); err != nil {
		return refusal("%s", err.Error())
	}
	if err := n.Read(ctx, nil); err != nil {
		return err
	}
	choose := func(all *member.Plans, s *status.Status) (member.Plan, error) {
		if why := whyNoWitness(c, all, s); why != "" {
			return member.Plan{}, refusal("%s", why)
		}
		if old, _ := all.Witness(); old != 0 {
			all[old] = member.Plan{} // it has no vote
		}
		return member.Plan{Node: c.Node, Kind: member.Witness}, nil
	}
	// All that can be refused comes before the level, which shuts out older programs for ever.
	s := n.Status()
	all := member.ParsePlans(s.Memo)
	if _, err := choose(&all, &s); err != nil {
		return err
	}
	genesis := n.loop.roster.Genesis()
	if genesis == nil {
		return base.ErrNotReady
	}
	link := n.cfg.Env.NewWitness(peer.WitnessConfig(n.cfg, url, genesis))
	if _, err := link.Probe(ctx); err != nil {
		return refusal("the witness is not reached: %v", err)
	}
	if err := n.UseLevel(ctx, n.cfg.Dialect.WitnessLevel); err != nil {
		return err
	}
	_, err := n.writePlan(ctx, []string{url}, choose)
	return err
}

// whyNoWitness says what speaks against a change that adds a witness; "" if nothing does.
func whyNoWitness(c *member.Change, all *member.Plans, s *status.Status) string {
	voters, _ := nodeSets(s)
	// A witness that was removed stays in the list a little longer than in the plans.
	taken := func(m peer.Member) bool { return m.Node == c.Node && !m.Witness }
	old, _ := all.Witness()
	switch {
	case c.Op != member.Add:
		return "only add takes the address of a witness"
	case c.Base != 0 && c.Base != s.Era:
		return fmt.Sprintf("the newest configuration is that of era %d, not of era %d", s.Era,
			c.Base)
	case voters.Has(old):
		return fmt.Sprintf("node %d is a witness already", old)
	case s.Chosen+1 < s.From:
		return "the last change is not in force yet" // it may still need the witness before
	case voters.Len() != 2:
		return fmt.Sprintf("a witness is for two voters, and this cluster has %d", voters.Len())
	case slices.ContainsFunc(s.Members, taken) || c.Node != old && all[c.Node].Node != 0:
		return fmt.Sprintf("another node has the number %d", c.Node)
	}
	return ""
}

// refusal returns the error of a change that was not made.
func refusal(format string, args ...any) error {
	return &request.ChangeError{Why: fmt.Sprintf(format, args...)}
}
