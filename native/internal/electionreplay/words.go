package electionreplay

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/account"
)

// maxEntryRunes keeps a long value from filling a link. The picture shows even less of it.
const maxEntryRunes = 40

// digestPattern matches what a node records instead of a command, unless it has --trace-values.
var digestPattern = regexp.MustCompile(`^[0-9a-f]{16}/\d+$`)

func (h *history) name(n trace.Node) string { return "node " + h.Nodes[n] }

func (h *history) list(nodes []trace.Node) string {
	var ids []uint8
	for _, n := range nodes {
		id, _ := strconv.Atoi(h.Nodes[n])
		ids = append(ids, uint8(id))
	}
	return account.NodesText(ids)
}

// compareNames orders the names of nodes, which are numbers.
func compareNames(a, b string) int {
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// agree returns the form of a word that agrees in number with a list.
func agree[T any](list []T, singular, plural string) string {
	if len(list) == 1 {
		return singular
	}
	return plural
}

// say formats a sentence, and capitalizes it. All of ours begin with an ASCII letter.
func say(format string, args ...any) string {
	text := fmt.Sprintf(format, args...)
	return strings.ToUpper(text[:1]) + text[1:]
}

func ballotText(ballot int64) string { return string(trace.AppendBallot(nil, ballot)) }

// entryLabel returns the text on an entry in the picture, such as x=1.
func entryLabel(value string) string {
	if value == paxos.Noop.String() {
		return "no-op"
	}
	if digestPattern.MatchString(value) {
		return "entry"
	}
	label := []rune(strings.TrimPrefix(value, "put "))
	if len(label) > maxEntryRunes {
		return string(label[:maxEntryRunes-1]) + "…"
	}
	return string(label)
}

// entryInWords names an entry in a caption, which does not quote the user's keys and values.
func entryInWords(value string) string {
	switch {
	case value == paxos.Noop.String():
		return "a no-op"
	case strings.HasPrefix(value, "put "):
		return "a client's write"
	}
	return "an entry"
}

func formatMicros(micros int64) string {
	if micros < 999_500 {
		return fmt.Sprintf("%d ms", (micros+500)/1000)
	}
	return fmt.Sprintf("%.1f s", float64(micros)/1e6)
}
