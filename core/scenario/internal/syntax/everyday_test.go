package syntax

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const everydayHeader = "protocol paxos\nservers S1 S2 S3\nclients C1\n"

func TestEverydayWordLeadsToAValidStatement(t *testing.T) {
	for _, e := range everydayWords {
		_, err := Parse("", everydayHeader+e.example+"\n", nil)
		require.NoError(t, err)
		for word := range strings.FieldsSeq(e.words) {
			for _, line := range []string{word, word + " S1", "at 5ms " + strings.ToUpper(word)} {
				require.Contains(t, firstError(t, everydayHeader+line+"\n"), e.example, line)
			}
		}
	}
}

func TestStudentsNotationGetsAHint(t *testing.T) {
	for line, hint := range map[string]string{
		"nodes 3": "`servers S1", "S2 dies": "`crash S1`", "S1 propose x": "mean `proposes`",
		"get(x)": "`C1 sends", "S1 proposes x with 5.1": "`51`", "S1 leads with (5,1)": "`51`",
	} {
		require.Contains(t, firstError(t, everydayHeader+line+"\n"), hint, line)
	}
}

func TestEverydayWordCanStillNameANode(t *testing.T) {
	_, err := Parse("", "protocol paxos\nservers drop kill wait\nkill leads\ncrash drop\n", nil)
	require.NoError(t, err)
}
