package protocols

import "github.com/synodlab/synod/core/sim"

// With "machine bank", each participant is a bank that holds a single account with the
// participant's name (scenario K-02). The transaction transfer(A,B,5) moves money from one bank to
// the other. A bank with insufficient funds votes no.

// openingBalance returns the initial balance of this site's account.
func (s *commitSite) openingBalance() int64 {
	for _, start := range s.place.Machine.Start {
		if s.place.Machine.Name == "bank" && start.Name == s.place.Nodes[s.self] {
			return start.Value
		}
	}
	return 0
}

// balanceChange returns how transaction v changes the account of this site if it commits.
func (s *commitSite) balanceChange(v sim.Value) (sum int64) {
	text := s.place.Log.Names.Text(v)
	if s.place.Machine.Name != "bank" || CheckCommand(&s.place.Machine, text) != "" {
		return 0
	}
	var buffer arguments
	name, args := buffer.split(text)
	if name == "deposit" {
		args = []string{"", args[0], args[1]}
	}
	if args[0] == s.place.Nodes[s.self] {
		sum -= parseNumber(args[2])
	}
	if args[1] == s.place.Nodes[s.self] {
		sum += parseNumber(args[2])
	}
	return sum
}

// Rows implements sim.Process.
func (s *commitSite) Rows(cells []sim.Cell) {
	role, names := s.place.Roles[s.self], &s.place.Log.Names
	if role&(sim.Coordinator|sim.Participant) == 0 {
		return
	}
	now, locks := phaseInitial, "free"
	if len(s.log) > 0 {
		now = s.log[len(s.log)-1].phase
	}
	if t := s.undecidedTransaction(); t != nil {
		now, locks = t.phase, "held"
	}
	cells[rowCommitState] = sim.ValueCell(names.Of(s.phaseName(now)))
	if role&sim.Participant == 0 {
		return
	}
	cells[rowCommitLocks] = sim.ValueCell(names.Of(locks))
	for i, row := range machineRows(&s.place.Machine) {
		if s.place.Machine.Name == "bank" && row.Name == s.place.Nodes[s.self] {
			cells[rowCommitMachine+i] = sim.NumberCell(s.balance)
		}
	}
}

// AppendState implements sim.Process.
func (s *commitSite) AppendState(dst []byte) []byte {
	for _, t := range s.log {
		dst = append(append(dst, s.place.Log.Names.Bytes(t.value)...), 0, byte(t.phase))
	}
	dst = appendUint64(appendUint64(append(dst, 0, 0), s.awaitedSites), s.suspected)
	if s.isCoordinator {
		dst = append(dst, 'l')
	}
	if s.votesNo {
		dst = append(dst, 'n')
	}
	return dst
}
