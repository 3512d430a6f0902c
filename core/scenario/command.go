package scenario

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// maxSaidBytes is how large the commands of a run may be said to be together.
const maxSaidBytes = 64 << 20

// queuedCommands is how many of the largest commands a sender keeps for a link that is too slow, as
// the lane of a native node does; what comes then is lost.
const queuedCommands = 16

// issued is a command that a client issued.
type issued struct {
	client sim.Node
	seq    int64  // which of the client's, from 1
	word   string // as the scenario writes it
	value  sim.Value
	bytes  int // its size, if the step says one; 0: that of its text
}

// issue gives a command of a client a value of its own. It is named by its word, and by more if
// another value has that name: two clients that send `acquire` send two commands.
func (r *Run) issue(client sim.Node, word string) sim.Value {
	r.numbers[client]++
	seq := r.numbers[client]
	label := word
	if r.taken[label] {
		label = r.place.Nodes[client] + ":" + word
	}
	base := label
	for k := seq; r.taken[label]; k++ {
		label = base + "#" + strconv.FormatInt(k, 10)
	}
	r.taken[label] = true
	v := r.Log.Names.Of(label)
	r.byValue[v] = len(r.commands)
	if _, ok := r.byWord[word]; !ok {
		r.byWord[word] = v
	}
	r.commands = append(r.commands, issued{client: client, seq: seq, word: word, value: v})
	return v
}

// find returns the command of value v; nil: v is no command.
func (r *Run) find(v sim.Value) *issued {
	if i, ok := r.byValue[v]; ok {
		return &r.commands[i]
	}
	return nil
}

// issuedBy returns the last command of a client with this text, 0 if there is none.
func (r *Run) issuedBy(c sim.Node, word string) sim.Value {
	for i := len(r.commands) - 1; i >= 0; i-- {
		if r.commands[i].client == c && r.commands[i].word == word {
			return r.commands[i].value
		}
	}
	return 0
}

// meant returns the value that a text means: a command that was issued, else the text itself.
func (r *Run) meant(text string) sim.Value {
	if isNone(text) {
		return 0
	}
	if v, ok := r.byWord[text]; ok {
		return v
	}
	if strings.Contains(text, ":") { // `C1:acquire`, where several clients sent the same
		for i := range r.commands {
			if r.means(text, r.commands[i].value) {
				r.byWord[text] = r.commands[i].value
				break
			}
		}
	}
	if v, ok := r.byWord[text]; ok {
		return v
	}
	return r.Log.Names.Of(text)
}

// proposal returns the value that a proposer is to propose. Its name is taken from now on: a
// command of the same word gets another one.
func (r *Run) proposal(text string) sim.Value {
	r.taken[text] = true
	return r.Log.Names.Of(text)
}

// command returns whose command a value is, and which of that client's: sim.Place asks it.
func (r *Run) command(v sim.Value) (client sim.Node, seq int64) {
	if c := r.find(v); c != nil {
		return c.client, c.seq
	}
	return sim.NoNode, 0
}

// word returns a command as the scenario writes it: sim.Place asks it.
func (r *Run) word(v sim.Value) string {
	if c := r.find(v); c != nil {
		return c.word
	}
	return r.Log.Names.Text(v)
}

// means reports whether a text of the scenario means value v: its name, the word of the command, or
// client and word. Blanks do not matter.
func (r *Run) means(text string, v sim.Value) bool {
	if v == 0 {
		return false
	}
	if sameText(text, r.Log.Names.Bytes(v)) {
		return true
	}
	c := r.find(v)
	if c == nil {
		return false
	}
	if text == c.word {
		return true
	}
	word, ok := strings.CutPrefix(text, r.place.Nodes[c.client])
	return ok && len(word) > 0 && word[0] == ':' && word[1:] == c.word
}

// sameText reports whether a and b differ in blanks at most.
func sameText(a string, b []byte) bool {
	i, j := 0, 0
	for {
		for i < len(a) && a[i] == ' ' {
			i++
		}
		for j < len(b) && b[j] == ' ' {
			j++
		}
		if i == len(a) || j == len(b) {
			return i == len(a) && j == len(b)
		}
		if a[i] != b[j] {
			return false
		}
		i, j = i+1, j+1
	}
}

// largest returns the largest size that a step gives a command; 0: none does.
func (r *Run) largest() int {
	most := 0
	for _, s := range r.body {
		if step, ok := s.(*Step); ok {
			if send, ok := step.Action.(*Send); ok {
				most = max(most, send.Bytes)
			}
		}
	}
	return most
}

// sized keeps the size of a command, and returns why it cannot be that large.
func (r *Run) sized(v sim.Value, bytes int) (refusal string) {
	if r.bytes += bytes; r.bytes > maxSaidBytes {
		return "the commands exceed " + strconv.Itoa(maxSaidBytes>>20) + "MiB in total"
	}
	r.find(v).bytes = bytes
	return ""
}

// bytesOf returns the size that a step gives a command: sim.Place asks it.
func (r *Run) bytesOf(v sim.Value) int {
	if c := r.find(v); c != nil {
		return c.bytes
	}
	return 0
}
