package fuzz

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// responseChecker checks the store's responses against a simple map. Each execution in the trace
// records the sequence of commands executed before it. Other checks already ensure that all these
// sequences are prefixes of a single one, and that its order is consistent with the clients'
// real-time order. It is therefore enough to execute that sequence on the map, without searching
// for another linearization.
type responseChecker struct {
	versionsByKey    map[string][]keyVersion // by key, oldest first
	executedCommands trace.History           // the commands executed on the map so far
	expected         map[trace.History]string
}

// keyVersion records that a key has this value after the given number of commands.
type keyVersion struct {
	commandIndex int
	value        string
}

func (c *responseChecker) resetForRun() {
	c.versionsByKey = map[string][]keyVersion{}
	c.expected = map[trace.History]string{}
	c.executedCommands = 0
}

// describeMismatch checks the response in r, which is an execution or a reply, and describes the
// mismatch. It returns "" if the response is correct, or if r does not say which commands were
// executed before it.
func (c *responseChecker) describeMismatch(log *trace.Log, r *trace.Record) string {
	if r.State == 0 {
		return ""
	}
	right, known := c.expected[r.State]
	last, before := log.Histories.Last(r.State)
	commands := int(log.Histories.Len(r.State))
	if known && last != r.Value { // a read through the read index, which does not enter the log
		right = c.applyToReference(log.Names.Text(r.Value), commands)
	}
	if !known {
		if before != c.executedCommands {
			return "" // the servers executed different commands, which other checks report
		}
		right = c.applyToReference(log.Names.Text(last), commands)
		c.expected[r.State] = right
		c.executedCommands = r.State
	}
	if given := log.Names.Bytes(r.VValue); string(given) != right {
		return "the answer to " + log.Names.Text(r.Value) + " was " + string(given) +
			", but at this point in the log it must be " + right
	}
	return ""
}

// applyToReference applies one command to the map and returns the correct response. value is the
// command's name in the trace, which may have a client prefix and a numeric suffix to make it
// unique. commands is its position in the order of execution.
func (c *responseChecker) applyToReference(value string, commands int) string {
	if _, word, found := strings.Cut(value, ":"); found {
		value = word
	}
	value, _, _ = strings.Cut(value, "#")
	name, rest, _ := strings.Cut(value, "(")
	key, arg, _ := strings.Cut(strings.TrimSuffix(rest, ")"), ",")
	switch name {
	case "put":
		c.versionsByKey[key] = append(c.versionsByKey[key], keyVersion{commands, arg})
	case "delete":
		c.versionsByKey[key] = append(c.versionsByKey[key], keyVersion{commands, "nothing"})
	case "get":
		for _, w := range slices.Backward(c.versionsByKey[key]) {
			if w.commandIndex <= commands {
				return w.value
			}
		}
		return "nothing"
	}
	return "ok"
}
