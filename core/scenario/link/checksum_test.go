package link

import (
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/address"
)

// The playground's tests also read testdata/sealed.txt, so both must compute the same
// checksums.
func TestLinkChecksumMatchesThePlaygroundsImplementation(t *testing.T) {
	table, err := os.ReadFile("testdata/sealed.txt")
	require.NoError(t, err)
	links := strings.Fields(string(table))
	require.NotEmpty(t, links)
	for _, l := range links {
		fragment, _, found := strings.Cut(l, "&c=")
		require.True(t, found, l)
		require.Equal(t, l, address.Seal(fragment))
	}
}

func checksummedLink(t *testing.T) (Link, string) {
	l := Link{sampleScenario, View{HasAt: true, At: 12, Run: 34, Case: 5, Hash: "0123abcd"}}
	whole := l.String()
	got, err := Parse(whole)
	require.NoError(t, err)
	require.Equal(t, l, got)
	return l, whole
}

// requireRejectedOrSame requires that a damaged link is either rejected or opens the original run.
func requireRejectedOrSame(t *testing.T, l Link, damaged string) {
	got, err := Parse(damaged)
	if err != nil {
		return
	}
	same := got.Text == l.Text && got.View.Run == l.View.Run && got.View.Case == l.View.Case &&
		got.View.HasControl == l.View.HasControl && got.View.Control == l.View.Control
	require.True(t, same, "%s\nopens %+v", damaged, got)
}

func TestLinkWithAChangedCharacterNeverOpensAnotherRun(t *testing.T) {
	l, whole := checksummedLink(t)
	for i := range whole {
		for c := byte(' '); c <= '~'; c++ {
			requireRejectedOrSame(t, l, whole[:i]+string(c)+whole[i+1:])
		}
		requireRejectedOrSame(t, l, whole[:i]+"\n"+whole[i+1:])
	}
}

func TestLinkWithMissingCharactersNeverOpensAnotherRun(t *testing.T) {
	for _, l := range []Link{{Text: sampleScenario}, {sampleScenario, View{Run: 34}},
		{sampleScenario, View{HasControl: true}},
		{sampleScenario, View{HasAt: true, At: 12, Run: 34, Case: 5, Hash: "01234567"}}} {
		whole := l.String()
		for from := range whole {
			_, err := Parse(whole[:from])
			require.Error(t, err, whole[:from])
			if from >= len("#s=1."+address.Announced) {
				require.ErrorIs(t, err, ErrDamaged, whole[:from])
			}
			for to := from + 1; to <= len(whole); to++ {
				requireRejectedOrSame(t, l, whole[:from]+whole[to:])
			}
		}
	}
}

// Swapping two characters, or repeating one, must not open a different run either.
func TestLinkWithSwappedCharactersNeverOpensAnotherRun(t *testing.T) {
	l, whole := checksummedLink(t)
	random := rand.New(rand.NewPCG(3, 4))
	for range 5000 {
		i, j := random.IntN(len(whole)), random.IntN(len(whole))
		b := []byte(whole)
		b[i], b[j] = b[j], b[i]
		requireRejectedOrSame(t, l, string(b))
		requireRejectedOrSame(t, l, whole[:i]+whole[min(i, j):])
	}
}

func TestLinkWithAChecksumSurvivesLineWrapsAndTrailingText(t *testing.T) {
	l, whole := checksummedLink(t)
	for i := len("#s=1."); i < len(whole); i++ {
		for _, gap := range []string{"\n", "\r\n> ", " "} {
			for _, words := range []string{"", ".", "\n4 nodes fail", "\nadd x=1", " and a=b"} {
				sent := "https://example.org/" + whole[:i] + gap + whole[i:] + words
				got, err := Parse(sent)
				require.NoError(t, err, sent)
				require.Equal(t, l, got, sent)
			}
		}
	}
}

func TestParametersAfterTheChecksumAreParsed(t *testing.T) {
	whole := Link{Text: sampleScenario}.String()
	got, err := Parse(whole + "&at=3&run=2&theme=dark")
	require.NoError(t, err)
	require.Equal(t, Link{sampleScenario, View{HasAt: true, At: 3, Run: 2}}, got)
	_, err = Parse(whole + "&c=00000000")
	require.ErrorIs(t, err, ErrView)
}

// Links without a checksum, from both the command and the playground, are in use and must still
// open.
func TestLinkWithoutAChecksumOpens(t *testing.T) {
	const text = "title Kept\nprotocol paxos\nproposers P1\nacceptors A1 A2 A3\n" +
		"P1 proposes red with 10\nexpect chosen red\n"
	for _, packed := range []string{
		"#s=1.LMrBCcNADETRu6qYEqKkgj3n4haMMmCDiYQkyJYfFnz8_NdnX8Sb0RLp7eYXYp9eK8OLWdhUdjNGexaG" +
			"YjwxXrIpblJIfvA7-4A-hDNoDTu8-F1H_gEAAP__",
		"#s=1.LcrBCYAwDEbhe6b4R7A6Qc9eukKJgQrFhCZgx5eCx8f34o4uOMWCbGgoa4fVqb7S1GU4SqLKLBY6HDkh" +
			"78gHlYR_cQy58N7RkDaSacIBburyLKEP",
	} {
		for fields, view := range map[string]View{
			"":                 {},
			"&run=3":           {Run: 3},
			"&at=-1&control=0": {HasAt: true, At: -1, HasControl: true},
			"&at=12&run=34&case=5&view=text&e=0123abcd": {HasAt: true, At: 12, Run: 34, Case: 5,
				Name: "text", Hash: "0123abcd"},
		} {
			got, err := Parse(packed + fields)
			require.NoError(t, err, fields)
			require.Equal(t, Link{text, view}, got)
		}
	}
}

func TestLinkWithAStrayBracketAmongItsParametersIsRefused(t *testing.T) {
	for _, view := range []string{"&run=3)&case=5", "&run=3<&case=5", "&at=1((a=1"} {
		_, err := Parse(Encode(sampleScenario) + view)
		require.ErrorIs(t, err, ErrView, view)
	}
	_, err := Parse(Encode(sampleScenario) + strings.Repeat("&a=1\n", address.MaxBytes/6))
	require.ErrorIs(t, err, ErrView)
}
