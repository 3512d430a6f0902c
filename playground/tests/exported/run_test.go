package synod

import (
	"testing"

	"github.com/synodlab/synod/core/scenario"
)

// View this run at https://example.org/#K-15
func TestQuotesTicks1BEnd(t *testing.T) {
	f, err := scenario.Parse("run.synod", textQuotesTicks1BEnd, scenario.Known())
	if err != nil {
		t.Fatal(err)
	}
	verdict, err := scenario.RunFile(f, scenario.Choice{})
	if err != nil {
		t.Fatal(err)
	}
	if !verdict.Passed {
		t.Errorf("%s", verdict.AppendJSON(nil))
	}
}

const textQuotesTicks1BEnd = "title \"Quotes\", `ticks`; #1 <b>%% end\n" +
	"protocol paxos\n" +
	"proposers P1 P2\n" +
	"acceptors A1 A2 A3\n" +
	"learners L1\n" +
	"lose prepare P1 -> A1\n" +
	"P1 proposes \"red; #1 `x` <br/>\" with 10\n" +
	"at 100ms crash A3\n" +
	"note \"a; #35; and: `colon` end\"\n" +
	"until 1s\n" +
	"expect agree\n"
