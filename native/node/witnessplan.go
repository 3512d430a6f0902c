package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/wire"
)

// witnessLevel is the feature level that brings witnesses.
const witnessLevel = 3

// CheckWitnessURL says why a text cannot be the address of a witness. It does not repeat the text,
// into which somebody may have put the secret.
func CheckWitnessURL(text string) error {
	u, err := url.Parse(text)
	switch {
	case err != nil || len(text) > 255 || u.Hostname() == "" || len(u.Path) < 2 ||
		u.Scheme != "wss" && u.Scheme != "ws":
		return errors.New("wss://HOST/NAME is expected")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return errors.New("the address is shown in lists, so it takes no user and no query; " +
			"the secret belongs into the --witness-secret-file of each node")
	case u.Scheme == "ws" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
		return errors.New("ws:// is for loopback only, since it hides nothing: use wss://")
	}
	return nil
}

// witness returns the number and the address of the witness; 0 if there is none.
func (all *plans) witness() (paxos.NodeID, string) {
	for i := range all {
		p := &all[i]
		if p.Kind == Witness && len(p.Addresses) == 1 && CheckWitnessURL(p.Addresses[0]) == nil {
			return p.Node, p.Addresses[0]
		}
	}
	return 0, ""
}

// planWitness has the log tell all nodes where the witness of a change is. They dial it, and the
// leader can then give it a vote like any other disk that is connected.
func (n *Node) planWitness(ctx context.Context, c *Change) error {
	if err := CheckWitnessURL(c.Witness); err != nil {
		return &ChangeError{err.Error()}
	}
	if _, err := n.Read(ctx, nil); err != nil {
		return err
	}
	choose := func(all *plans, s *Status) (Plan, error) {
		if why := whyNoWitness(c, all, s); why != "" {
			return Plan{}, &ChangeError{why}
		}
		if old, _ := all.witness(); old != 0 {
			all[old] = Plan{} // it has no vote
		}
		return Plan{Node: c.Node, Kind: Witness}, nil
	}
	// All that can be refused comes before the level, which shuts out older programs for ever.
	all, s := parsePlans(n.machine.memo()), n.Status()
	if _, err := choose(&all, &s); err != nil {
		return err
	}
	genesis := n.roster.genesis.Load()
	if genesis == nil {
		return ErrNotReady
	}
	if _, err := wire.NewWitness(n.cfg.witnessConfig(c.Witness, genesis)).Probe(ctx); err != nil {
		return &ChangeError{"the witness is not reached: " + err.Error()}
	}
	if err := n.useLevel(ctx, witnessLevel); err != nil {
		return err
	}
	_, err := n.writePlan(ctx, []string{c.Witness}, choose)
	return err
}

// whyNoWitness says what speaks against a change that adds a witness; "" if nothing does.
func whyNoWitness(c *Change, all *plans, s *Status) string {
	voters, _ := s.nodeSets()
	// A witness that was removed stays in the list a little longer than in the plans.
	taken := func(m Member) bool { return m.Node == c.Node && !m.Witness }
	old, _ := all.witness()
	switch {
	case c.Op != Add:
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
