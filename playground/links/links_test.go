package links

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/link"
)

func TestEveryKindOfLinkParsesAsAFragmentOrFullURL(t *testing.T) {
	packed := link.Link{Text: "protocol paxos\n"}
	events := Target{Link: link.Link{Text: `{"kind":"send"}` + "\n"}, Events: true}
	for _, fragment := range []string{packed.String()[1:], events.String()[1:], "L-08&at=12",
		"paxos.3", "paxos"} {
		want, err := Read(fragment)
		require.NoError(t, err, fragment)
		require.NotEmpty(t, want.Text)
		require.Equal(t, fragment[0] == 't', want.Events)
		edge := "https://edge.test/r/synod"
		for _, form := range []string{"#" + fragment, "https://page.test/r/#" + fragment + ".",
			edge + "/r/" + fragment + "\n", edge + "/d/" + fragment + ".svg",
			"/d/" + fragment + ".png",
			"[![run](" + edge + "/d/" + fragment + ".svg)](" + edge + "/r/" + fragment + ")"} {
			got, err := Read(form)
			require.NoError(t, err, form)
			require.Equal(t, want, got, form)
			require.True(t, Holds(form), form)
		}
	}
}

func TestLessonLinkResolvesToTheScenarioOfItsPage(t *testing.T) {
	lesson := link.Link{Text: "## Mine\nDo: Crash it.\n```move\ncrash S1\n```\n" +
		"```run\nprotocol single-server\nservers S1\n```\n"}
	read := func() (Target, error) { return Read("https://page.test/#l" + lesson.String()[2:]) }
	target, err := read()
	require.NoError(t, err)
	require.Regexp(t, "^title Mine\nabout .*not part of.*\nprotocol single-server", target.Text)

	lesson.View.Case = 1
	_, err = read()
	require.ErrorContains(t, err, "no page 2")
	lesson.Text = "## Mine\n"
	_, err = read()
	require.ErrorContains(t, err, "needs a `run` block")
}

func TestOrdinaryTextIsNotMistakenForALink(t *testing.T) {
	for _, text := range []string{"my.synod", "L-08", "protocol paxos\n#L-08\n",
		"protocol paxos\nnote https://edge.test/r/L-08\n", "# paxos"} {
		require.False(t, Holds(text), text)
	}
	_, err := Read("#Z-99")
	require.ErrorIs(t, err, ErrUnknown)
	_, err = Read("https://page.test/")
	require.ErrorIs(t, err, ErrNoLink)
}

func FuzzRead(f *testing.F) {
	f.Add("https://edge.test/d/L-08&at=1.svg")
	f.Fuzz(func(t *testing.T, text string) {
		if target, err := Read(text); err == nil {
			again, err := Read(target.String())
			require.NoError(t, err)
			require.Equal(t, target.Text, again.Text)
			require.Equal(t, target.Events, again.Events)
		}
	})
}
