package member

import (
	"encoding/json"
	"errors"
	"net"
	"net/url"
	"slices"

	"github.com/synodlab/synod/core/paxos"
)

// A Plan is what an operator has announced of a node before it is so. The log holds the plans, as
// a JSON list in the machine's memo. No quorum counts one: a vote is given to a disk that is
// there, by a change of the configuration.
type Plan struct {
	Node      paxos.NodeID `json:"node"`
	Kind      PlanKind     `json:"kind"`
	Addresses []string     `json:"addresses"`         // host:port; the node is to name one of them
	Started   bool         `json:"started,omitempty"` // a leader has met the learner
}

// PlanKind says what a Plan waits for.
type PlanKind string

// The kinds of plans. Those of new nodes end with a vote, or with a Change that removes the node.
const (
	NewVoter   PlanKind = "voter"   // gets its vote from the leader when it has caught up
	NewLearner PlanKind = "learner" // is a member, up or down, and waits for a Change
	NewAddress PlanKind = "address" // a voter moves; it ends when that is there
	Witness    PlanKind = "witness" // its address is a URL; it ends when the vote has ended
)

// Plans has the plan of each node; Node is 0 where there is none.
type Plans [paxos.MaxNodes]Plan

// ParsePlans passes over what is no plan: a program that embeds the node can propose any memo.
func ParsePlans(memo string) (all Plans) {
	var list []Plan
	if memo == "" || json.Unmarshal([]byte(memo), &list) != nil {
		return all
	}
	for _, p := range list {
		if p.Node != 0 && p.Node < paxos.MaxNodes && p.Kind != removed {
			all[p.Node] = p
		}
	}
	return all
}

func (all *Plans) List() []Plan {
	return slices.DeleteFunc(slices.Clone(all[:]), func(p Plan) bool { return p.Node == 0 })
}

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

// Witness returns the number and the address of the witness; 0 if there is none.
func (all *Plans) Witness() (paxos.NodeID, string) {
	for i := range all {
		p := &all[i]
		if p.Kind == Witness && len(p.Addresses) == 1 && CheckWitnessURL(p.Addresses[0]) == nil {
			return p.Node, p.Addresses[0]
		}
	}
	return 0, ""
}

// Memo returns the memo that holds these plans and removals. The plan of a new node lifts the
// removals of its number.
func (all *Plans) Memo(removals []Removal) (memo []byte) {
	var list []any
	for _, p := range all.List() {
		list = append(list, p)
	}
	for _, r := range removals[max(len(removals)-maxRemovals, 0):] {
		if !all.Admits(r.Node) {
			list = append(list, r)
		}
	}
	if len(list) > 0 {
		memo, _ = json.Marshal(list) // numbers and strings can always be encoded
	}
	return memo
}

// Admits reports whether a new node is planned under a number.
func (all *Plans) Admits(id paxos.NodeID) bool {
	return all[id].Node != 0 && all[id].Kind != NewAddress
}
