package link

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/address"
)

const sampleScenario = "title Two proposers: the later one adopts what was chosen\n" +
	"protocol paxos\n" +
	"proposers P1 P2\nacceptors A1 A2 A3\nP1 proposes red with 10\nexpect chosen red\n"

// wrapLines breaks a text into lines, as mail programs do.
func wrapLines(text, end string, width int) string {
	var lines []string
	for len(text) > width {
		lines = append(lines, text[:width])
		text = text[width:]
	}
	return strings.Join(append(lines, text), end)
}

func TestLinkDecodesAfterBeingMangledByMailOrChat(t *testing.T) {
	view := "&at=12&run=3&case=1&view=story&e=0123abcd"
	want := Link{sampleScenario,
		View{HasAt: true, At: 12, Run: 3, Case: 1, Name: "story", Hash: "0123abcd"}}
	whole := "https://example.org/synod/" + Encode(sampleScenario) + view
	for name, sent := range map[string]string{
		"a sentence":         "Look at " + whole + ". It breaks.",
		"a comma":            whole + ", and then",
		"brackets":           "(see " + whole + ")",
		"angles":             "<" + whole + ">",
		"Markdown":           "[run](" + whole + ")",
		"Markdown's escapes": strings.ReplaceAll(whole, "_", `\_`),
		"wrapped":            wrapLines(whole, "\n", 72) + "\nRegards, Ada",
		"wrapped by Windows": wrapLines(whole, "\r\n", 60),
		"quoted":             "> " + wrapLines(whole, "\n> ", 72),
		"quoted-printable":   wrapLines(strings.ReplaceAll(whole, "=", "=3D"), "=\r\n", 75),
		"a web page":         strings.ReplaceAll(whole, "&", "&amp;"),
		"escaped":            strings.ReplaceAll(strings.ReplaceAll(whole, "#", "%23"), "=", "%3D"),
		"another link": "https://example.com/url?q=" + strings.NewReplacer("#", "%23", "=", "%3D",
			"&", "%26").Replace(whole) + "&sa=D",
		"a newer page": whole + "&theme=dark",
	} {
		got, err := Parse(sent)
		require.NoError(t, err, "%s\n%s", name, sent)
		require.Equal(t, want, got, name)
		require.True(t, address.Holds(sent), name)
	}
}

func TestLineWrappedLinkIgnoresTrailingText(t *testing.T) {
	for width := 20; width < 90; width++ {
		for _, words := range []string{"", "\nThanks", "\nA", "\nsee you tomorrow", " and more"} {
			text, err := Decode(wrapLines(Encode(sampleScenario), "\n", width) + words)
			require.NoError(t, err, "%d %q", width, words)
			require.Equal(t, sampleScenario, text)
		}
	}
}

func TestHashOfAnEarlierReleaseIsIgnoredEvenIfItIsWrapped(t *testing.T) {
	for _, hash := range []string{"&h=0123abcd", "&h=0123a\nbcd"} {
		got, err := Parse(Encode(sampleScenario) + hash + "&at=12")
		require.NoError(t, err, hash)
		require.Equal(t, View{HasAt: true, At: 12}, got.View)
	}
}

func TestSentenceAfterALinkIsIgnored(t *testing.T) {
	view := "&at=12&e=0123abcd"
	for _, words := range []string{"a run that breaks", "add a node", "3 nodes fail", "bad"} {
		got, err := Parse(Encode(sampleScenario) + view + "\n" + words)
		require.NoError(t, err, words)
		require.Equal(t, View{HasAt: true, At: 12, Hash: "0123abcd"}, got.View)
		wrapped := view[:len(view)-3] + "\n" + view[len(view)-3:]
		got, err = Parse(Encode(sampleScenario) + wrapped + "\n" + words)
		require.NoError(t, err, words)
		require.Equal(t, "0123abcd", got.View.Hash)
	}
	_, err := Parse(Encode(sampleScenario) + "&run=3\n4 nodes fail")
	require.ErrorIs(t, err, ErrView, "run 3, or run 34")
}

// A link that is truncated, or has an extra or changed character in its view, must open the same
// run or be rejected.
func TestDamagedLinkNeverOpensAnotherRun(t *testing.T) {
	whole := Encode(sampleScenario) + "&at=12&run=34&case=5&e=0123abcd"
	random := rand.New(rand.NewPCG(1, 2))
	text := len(Encode(sampleScenario))
	for i := range text {
		if got, err := Decode(whole[:i]); err == nil {
			require.Equal(t, sampleScenario, got)
		}
	}
	for range 2000 {
		at := text + 1 + random.IntN(len("at=12&run=34&case=5"))
		damaged := whole[:at] + string("%=&.x ;"[random.IntN(7)]) + whole[at+random.IntN(2):]
		if got, err := Parse(damaged); err == nil {
			require.Equal(t, [2]int{34, 5}, [2]int{got.View.Run, got.View.Case}, damaged)
		}
	}
}

func TestScenarioThatMentionsALinkIsNotReadAsALink(t *testing.T) {
	l := "https://example.org/" + Encode(sampleScenario)
	for _, text := range []string{
		"",
		sampleScenario,
		"# from " + l + "\n" + sampleScenario,
		"about see " + l + "\n" + sampleScenario,
		"# " + l + "\nservers S1\n",
		"note \"" + l + "\"\n",
		"protocol paxos\n" + l,
	} {
		require.False(t, address.Holds(text), text)
	}
	require.True(t, address.Holds("\n"+l+"\n"))
	require.True(t, address.Holds("Look:\n"+l+"\nA.\n"))
}
