package syntax

import (
	"slices"
	"strings"
)

// everydayWords lists words that people try but that the language lacks, each group with the
// statement that they probably want. Spelling is no guide here: `nodes` is closest to `note`.
var everydayWords = []struct{ words, example string }{
	{"drop discard omit", "lose accept S1 -> S2"},
	{"kill stop fail die halt shutdown down", "crash S1"},
	{"recover revive reboot start", "restart S1"},
	{"freeze suspend hang", "pause S1"},
	{"wake unpause unfreeze", "resume S1"},
	{"wait sleep tick advance", "run 50ms"},
	{"node replica cluster peer", "servers S1 S2 S3"},
	{"split isolate disconnect", "partition S1 | S2 S3"},
	{"reconnect connect repair", "heal"},
	{"receive recv", "deliver accept S1 -> S2"},
	{"propose prepare", "S1 proposes red with 1"},
	{"send request put get write read", "C1 sends put(x,1)"},
	{"elect lead", "S1 leads"},
	{"assert check verify", "expect chosen red"},
}

// formForEverydayWord describes the statement that does what word suggests, or returns "".
func formForEverydayWord(word string) string {
	word, _, _ = strings.Cut(word, "(")
	word = strings.TrimSuffix(strings.ToLower(word), "s")
	for _, e := range everydayWords {
		if slices.Contains(strings.Fields(e.words), word) {
			return "a line such as `" + e.example + "`"
		}
	}
	return ""
}
