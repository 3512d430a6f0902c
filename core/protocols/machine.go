package protocols

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// stateMachine is the state machine that the servers replicate. Its commands are strings.
type stateMachine interface {
	// execute runs a client's command and returns the answer, or "" if the state itself is the
	// answer. The same state and command must give the same result on every server (B-32).
	execute(command, client string) (answer string)
	// encodeState appends the canonical encoding of the machine's state.
	encodeState(dst []byte) []byte
	// fillDisplayRows fills the machine's rows of the state table.
	fillDisplayRows(cells []sim.Cell)
}

// stateMachineDisplayRows returns the rows that machine m adds to the state table.
func stateMachineDisplayRows(m *sim.Machine) []Row {
	switch m.Name {
	case "register":
		name := "x"
		for _, s := range m.Start {
			name = s.Name
		}
		return []Row{newDisplayRow(name)}
	case "lock":
		return []Row{newDisplayRow("holder")}
	case "bank":
		var rows []Row
		for _, name := range bankAccountNames(m) {
			rows = append(rows, newDisplayRow(name))
		}
		return rows
	case "kv":
		var rows []Row
		for _, key := range m.Keys {
			rows = append(rows, newDisplayRow(key))
		}
		return rows
	case "dice":
		return []Row{newDisplayRow("dice")}
	}
	return nil
}

// newStateMachine returns the machine of a run for node self.
func newStateMachine(p *sim.Place, self sim.Node) stateMachine {
	switch p.Machine.Name {
	case "register":
		r := &registerMachine{}
		for _, s := range p.Machine.Start {
			r.value = s.Value
		}
		return r
	case "lock":
		return &lockMachine{runConfig: p}
	case "bank":
		b := &bankMachine{displayedAccounts: bankAccountNames(&p.Machine)}
		for _, s := range p.Machine.Start {
			b.accounts = append(b.accounts, bankAccount{s.Name, s.Value})
		}
		return b
	case "dice":
		return &nondeterministicMachine{runConfig: p, self: self}
	case "kv":
		return newKVMachine(p)
	}
	return noOpStateMachine{}
}

// bankAccountNames returns the accounts that have a table row: first those that the scenario's
// header declares, then those that its commands use.
func bankAccountNames(m *sim.Machine) []string {
	var names []string
	for _, s := range m.Start {
		names = append(names, s.Name)
	}
	for _, key := range m.Keys {
		if !slices.Contains(names, key) {
			names = append(names, key)
		}
	}
	return names
}

// Keys returns the keys or accounts that a command of the named machine uses.
func Keys(machine, command string) []string {
	var buffer commandArgs
	name, args := buffer.split(command)
	switch {
	case machine == "kv" && len(args) > 0:
		return args[:1]
	case machine == "bank" && name == "deposit" && len(args) > 0:
		return args[:1]
	case machine == "bank" && name == "transfer" && len(args) > 1:
		return args[:2]
	}
	return nil
}

// CheckCommand returns an error message if command is not valid for machine m, and "" otherwise.
func CheckCommand(m *sim.Machine, command string) string {
	var buffer commandArgs
	name, args := buffer.split(command)
	n := len(args)

	switch m.Name {
	case "register":
		if n == 1 && (name == "add" || name == "mul" || name == "set") && isNumber(args[0]) {
			return ""
		}
		return "a register accepts add(1), mul(2) and set(5)"
	case "lock":
		if n <= 1 && (name == "acquire" || name == "release") {
			return ""
		}
		return "a lock accepts acquire and release"
	case "bank":
		if (name == "deposit" && n == 2 && isNumber(args[1])) ||
			(name == "transfer" && n == 3 && isNumber(args[2])) {
			return ""
		}
		return "a bank accepts deposit(A,5) and transfer(A,B,5)"
	case "kv":
		if (name == "put" && n == 2) || ((name == "get" || name == "delete") && n == 1) {
			return ""
		}
		return "kv accepts put(k,v), get(k) and delete(k)"
	}
	return ""
}

// commandArgs is a buffer for the arguments of one command.
type commandArgs [4]string

// split splits a command such as `transfer(A,B,5)` into its name and arguments, and stores the
// arguments in a. Arguments that do not fit are dropped. It does not allocate, because it runs for
// every command on every server.
func (a *commandArgs) split(command string) (name string, args []string) {
	name, rest, found := strings.Cut(command, "(")
	rest = strings.TrimSuffix(rest, ")")
	if !found || rest == "" {
		return name, nil
	}
	n := 0
	for more := true; more; n++ {
		a[n], rest, more = strings.Cut(rest, ",")
		if n == len(a)-1 {
			return name, a[:]
		}
	}
	return name, a[:n]
}

func isNumber(s string) bool {
	_, err := strconv.ParseInt(s, 10, 32)
	return err == nil
}

func parseNumber(s string) int64 {
	n, _ := strconv.ParseInt(s, 10, 32)
	return n
}

// noOpStateMachine is a state machine without any state. The server already records which commands
// it has executed, and in which order.
type noOpStateMachine struct{}

func (noOpStateMachine) execute(string, string) string { return "" }
func (noOpStateMachine) encodeState(dst []byte) []byte { return dst }
func (noOpStateMachine) fillDisplayRows([]sim.Cell)    {}

// registerMachine is a state machine with one integer, x. Commands such as x = x+1 and x = 2x give
// different results in different orders (E-10).
type registerMachine struct{ value int64 }

func (r *registerMachine) execute(command, _ string) string {
	var buffer commandArgs
	name, args := buffer.split(command)
	switch k := parseNumber(args[0]); name {
	case "add":
		r.value += k
	case "mul":
		r.value *= k
	case "set":
		r.value = k
	}
	return strconv.FormatInt(r.value, 10)
}

func (r *registerMachine) encodeState(dst []byte) []byte {
	return strconv.AppendInt(dst, r.value, 10)
}
func (r *registerMachine) fillDisplayRows(cells []sim.Cell) { cells[0] = sim.NumberCell(r.value) }

// lockMachine is a state machine for a lock that one client holds at a time. Servers that execute
// commands in different orders grant it to two clients (M-21).
type lockMachine struct {
	runConfig *sim.Place
	holder    string
}

func (l *lockMachine) execute(command, client string) string {
	var buffer commandArgs
	name, args := buffer.split(command)
	if len(args) == 1 {
		client = args[0]
	}
	switch {
	case name == "acquire" && (l.holder == "" || l.holder == client):
		l.holder = client
		return "granted"
	case name == "acquire":
		return "busy"
	case l.holder == client:
		l.holder = ""
		return "released"
	}
	return "not-holder"
}

func (l *lockMachine) encodeState(dst []byte) []byte { return append(dst, l.holder...) }
func (l *lockMachine) fillDisplayRows(cells []sim.Cell) {
	cells[0] = sim.ValueCell(l.runConfig.Log.Names.Of(l.holder))
}

// bankMachine is a state machine that holds bank accounts. A transfer moves money between accounts
// and preserves the total.
type bankMachine struct {
	accounts          []bankAccount
	displayedAccounts []string // names of the accounts that have a row
}

type bankAccount struct {
	name    string
	balance int64
}

func (b *bankMachine) findOrAddAccount(name string) *bankAccount {
	for i := range b.accounts {
		if b.accounts[i].name == name {
			return &b.accounts[i]
		}
	}
	b.accounts = append(b.accounts, bankAccount{name: name})
	return &b.accounts[len(b.accounts)-1]
}

func (b *bankMachine) balance(name string) int64 {
	for i := range b.accounts {
		if b.accounts[i].name == name {
			return b.accounts[i].balance
		}
	}
	return 0
}

func (b *bankMachine) execute(command, _ string) string {
	var buffer commandArgs
	name, args := buffer.split(command)
	if name == "deposit" {
		to := b.findOrAddAccount(args[0])
		to.balance += parseNumber(args[1])
		return strconv.FormatInt(to.balance, 10)
	}
	sum := parseNumber(args[2])
	if b.balance(args[0]) < sum || sum < 0 {
		return "refused"
	}
	b.findOrAddAccount(args[0]).balance -= sum
	b.findOrAddAccount(args[1]).balance += sum
	return "moved"
}

func (b *bankMachine) encodeState(dst []byte) []byte {
	accounts := slices.Clone(b.accounts)
	slices.SortStableFunc(accounts, func(x, y bankAccount) int {
		return strings.Compare(x.name, y.name)
	})
	for _, a := range accounts {
		// Skip empty accounts, so that an empty account and a missing account give the same state.
		if a.balance == 0 {
			continue
		}
		dst = append(append(dst, a.name...), '=')
		dst = append(strconv.AppendInt(dst, a.balance, 10), ';')
	}
	return dst
}

func (b *bankMachine) fillDisplayRows(cells []sim.Cell) {
	for i := range cells {
		cells[i] = sim.NumberCell(b.balance(b.displayedAccounts[i]))
	}
}

// nondeterministicMachine is a deliberately nondeterministic machine: servers that execute the same
// log reach different states (M-04, B-32).
type nondeterministicMachine struct {
	runConfig       *sim.Place
	self            sim.Node
	diceRollCount   uint64
	packedDiceRolls int64 // base-6 number whose digits are the rolls so far
}

func (m *nondeterministicMachine) execute(string, string) string {
	m.diceRollCount++
	m.packedDiceRolls = m.packedDiceRolls*6 +
		int64(sim.Own(m.runConfig.Seed, m.self, 0, m.diceRollCount)%6)
	return strconv.FormatInt(m.packedDiceRolls, 10)
}

func (m *nondeterministicMachine) encodeState(dst []byte) []byte {
	return strconv.AppendInt(dst, m.packedDiceRolls, 10)
}
func (m *nondeterministicMachine) fillDisplayRows(cells []sim.Cell) {
	cells[0] = sim.NumberCell(m.packedDiceRolls)
}
