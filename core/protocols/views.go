package protocols

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// A view is a numbered list of members, written {number, set of participants} (K-13, K-16). Paxos
// treats it as an ordinary string value.

// formatView returns the text of a view.
func formatView(p *sim.Place, number int64, members []sim.Node) string {
	var b strings.Builder
	b.WriteString("{" + strconv.FormatInt(number, 10) + ",{")
	for i, n := range members {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(p.Nodes[n])
	}
	b.WriteString("}}")
	return b.String()
}

// parseViewPrimary reads the number of a view and its primary, which is the lowest participant.
func parseViewPrimary(text string) (number int64, primary string, ok bool) {
	head, rest, found := strings.Cut(strings.TrimPrefix(text, "{"), ",{")
	number, err := strconv.ParseInt(head, 10, 64)
	if !found || err != nil || !strings.HasPrefix(text, "{") {
		return 0, "", false
	}
	primary, _, _ = strings.Cut(strings.TrimSuffix(rest, "}}"), ",")
	return number, primary, primary != ""
}

// parseViewMembers reads the number and the participants of a view. All must be servers of this
// run.
func parseViewMembers(p *sim.Place, text string) (number int64, members []sim.Node, ok bool) {
	number, _, ok = parseViewPrimary(text)
	_, list, _ := strings.Cut(text, ",{")
	for name := range strings.SplitSeq(strings.TrimSuffix(list, "}}"), ",") {
		at := slices.Index(p.Nodes, name)
		if at < 0 || p.Roles[at]&sim.Server == 0 {
			return 0, nil, false
		}
		members = append(members, sim.Node(at))
	}
	return number, members, ok
}

// nodeBitset returns nodes as a set.
func nodeBitset(nodes []sim.Node) (set uint64) {
	for _, n := range nodes {
		set |= 1 << n
	}
	return set
}
