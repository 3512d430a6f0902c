package fuzz

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// singleKeyModel is porcupine's model of one key. The input is a command's text, and the output is
// its answer.
var singleKeyModel = porcupine.Model{
	Init: func() any { return "nothing" },
	Step: func(state, input, output any) (bool, any) {
		name, rest, _ := strings.Cut(input.(string), "(")
		_, value, _ := strings.Cut(strings.TrimSuffix(rest, ")"), ",")
		switch name {
		case "get":
			return output == state, state
		case "put":
			return output == "ok", value
		}
		return output == "ok", "nothing"
	},
}

// historiesByKey returns the clients' operations in a run, grouped by key. A write without a reply
// may take effect at any later time.
func historiesByKey(log *trace.Log) map[string][]porcupine.Operation {
	replies := map[trace.Value]*trace.Record{}
	for i := range log.Records {
		if r := &log.Records[i]; r.Kind == trace.Reply && replies[r.Value] == nil {
			replies[r.Value] = r
		}
	}

	byKey := map[string][]porcupine.Operation{}
	for i := range log.Records {
		r := &log.Records[i]
		if r.Kind != trace.Note || log.Names.Text(r.Note) != trace.Proposes {
			continue
		}
		word := log.Names.Text(r.Value)
		if _, rest, found := strings.Cut(word, ":"); found {
			word = rest
		}
		word, _, _ = strings.Cut(word, "#")

		op := porcupine.Operation{Input: word, Output: "ok", Call: r.At, Return: math.MaxInt64}
		if reply := replies[r.Value]; reply != nil {
			op.Output = log.Names.Text(reply.VValue)
			op.Return = reply.At
		} else if strings.HasPrefix(word, "get(") {
			continue
		}
		key := strings.FieldsFunc(word, isCommandDelimiter)[1]
		byKey[key] = append(byKey[key], op)
	}
	return byKey
}

func isCommandDelimiter(c rune) bool { return strings.ContainsRune("(,)", c) }

// TestLinearizabilityCheckMatchesPorcupine cross-checks the fuzzer's linearizability check, which
// trusts the order that the servers report, with porcupine's search, which uses only client
// histories.
func TestLinearizabilityCheckMatchesPorcupine(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	checked := 0
	for seed := uint64(1); checked < 20 && seed < 400; seed++ {
		p := Draw(seed, Shape{})
		if strings.Count(p.Text(), "(") > 60 {
			continue // long bursts overlap too much to be searched
		}
		file, err := scenario.Parse("plan", p.Text(), scenario.Known())
		require.NoError(t, err)
		r, err := scenario.First(file, scenario.Choice{})
		require.NoError(t, err)
		for key, ops := range historiesByKey(r.Log) {
			got := porcupine.CheckOperationsTimeout(singleKeyModel, ops, time.Second/2)
			require.NotEqual(t, porcupine.Illegal, got, "seed %d, %s", seed, key)
			if got == porcupine.Ok {
				checked++
			}
		}
	}
	require.Positive(t, checked)
}

// lossyScenario returns the steps of a run in which requests, votes and replies get lost, S3 falls
// behind, and many writes store the same value.
func lossyScenario(seed uint64) string {
	r := &prng{state: splitMix64(seed)}
	text := "servers S1 S2 S3\nclients C1 C2 C3 C4\nmachine kv\ntimeout 2s..3s\nuntil 1s\nS1 leads\n"
	for at := 100; at < 900; at += r.between(5, 60) {
		write := pick(r, "put(k,1)", "put(k,2)", "delete(k)")
		step := pick(r,
			"C1 sends "+write+" to S1",
			pick(r, "C2", "C3")+" sends "+write+" to S1",
			pick(r, "C1", "C4")+" sends get(k) to S1",
			pick(r, "C1", "C4")+" sends get(k) to S3",
			pick(r, "cut C2 -> S1", "cut S1 -> C3", "cut S1 <-> S3", "cut S2 -> S1", "heal"))
		text += fmt.Sprintf("at %dms try %s\n", at, step)
	}
	return text
}

func TestLostWritesNeitherHideNorCauseAViolation(t *testing.T) {
	testenv.Slow(t)
	run := func(reads string, seed uint64) (flagged, illegal bool) {
		text := "protocol multi-paxos rules=2 replies=value " + reads + "\n" + lossyScenario(seed)
		file, err := scenario.Parse("lossy", text, scenario.Known())
		require.NoError(t, err)
		r, err := scenario.First(file, scenario.Choice{})
		require.NoError(t, err)
		return r.Judge.Result("linearizable").Status == check.Breaks,
			!porcupine.CheckOperations(singleKeyModel, historiesByKey(r.Log)["k"])
	}

	rejected := 0
	for seed := range uint64(500) {
		flagged, illegal := run("reads=index", seed)
		require.False(t, flagged || illegal, "seed %d", seed)

		// The check may be stricter than porcupine, because it knows the order of execution.
		if flagged, illegal = run("reads=local", seed); illegal {
			require.True(t, flagged, "seed %d", seed)
			rejected++
		}
	}
	require.Greater(t, rejected, 25)
}
