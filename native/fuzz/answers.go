package fuzz

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// answers judges what the store answers. Each execution names the commands that came before it, and
// the checks of order see to it that these sequences are one chain that fits what each client saw,
// and when. So the answers of a plain map that executes that chain one by one are the only right
// ones, and no other order need be searched for.
type answers struct {
	writes map[string][]write // by key, oldest first
	tip    trace.History      // the chain so far
	right  map[trace.History]string
}

// write is the value that a key has once so many commands are executed.
type write struct {
	commands int
	value    string
}

func (a *answers) begin() {
	a.writes, a.right = map[string][]write{}, map[trace.History]string{}
	a.tip = 0
}

// wrong returns why the answer in r, of an execution or of a reply, is not the right one; "" if
// it is, or nothing is known about that state.
func (a *answers) wrong(log *trace.Log, r *trace.Record) string {
	if r.State == 0 {
		return ""
	}
	right, known := a.right[r.State]
	last, before := log.Histories.Last(r.State)
	commands := int(log.Histories.Len(r.State))
	if known && last != r.Value { // a read that took no slot: it is not in the state that it shows
		right = a.execute(log.Names.Text(r.Value), commands)
	}
	if !known {
		if before != a.tip {
			return "" // not of the chain: the checks of order say so
		}
		right = a.execute(log.Names.Text(last), commands)
		a.right[r.State], a.tip = right, r.State
	}
	if given := log.Names.Bytes(r.VValue); string(given) != right {
		return "the answer to " + log.Names.Text(r.Value) + " was " + string(given) +
			" at a place where it must be " + right
	}
	return ""
}

// execute executes one command, as the trace names it: with the client before it and a number
// behind, which make it unique. commands is its position in the chain.
func (a *answers) execute(value string, commands int) string {
	if _, word, found := strings.Cut(value, ":"); found {
		value = word
	}
	value, _, _ = strings.Cut(value, "#")
	name, rest, _ := strings.Cut(value, "(")
	key, arg, _ := strings.Cut(strings.TrimSuffix(rest, ")"), ",")
	switch name {
	case "put":
		a.writes[key] = append(a.writes[key], write{commands, arg})
	case "delete":
		a.writes[key] = append(a.writes[key], write{commands, "nothing"})
	case "get":
		for _, w := range slices.Backward(a.writes[key]) {
			if w.commands <= commands {
				return w.value
			}
		}
		return "nothing"
	}
	return "ok"
}
