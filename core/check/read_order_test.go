package check

import (
	"fmt"
	"strings"
	"testing"
)

// executedWithoutReplies returns a trace in which the writes have taken effect, unknown to their
// client.
func executedWithoutReplies(t *testing.T, writes ...string) *checkedTrace {
	r := newTrace(t)
	for i, write := range writes {
		r.issues(c1, write).executes(s1, writes[:i+1]...)
	}
	return r
}

func (r *checkedTrace) reads(key string, answers ...string) *checkedTrace {
	for _, answer := range answers {
		command := fmt.Sprintf("C2:get(%s)#%d", key, len(r.log.Records))
		r.issues(c2, command).getsResult(c2, command, answer)
	}
	return r
}

func TestReadsMustNotGoBackwards(t *testing.T) {
	for _, c := range []struct {
		writes, answers string
		want            Status
	}{
		{"put(k,1) put(k,2)", "nothing 1 1 2 2", Holds},
		{"put(k,1) put(k,2)", "2 1", Breaks},
		{"put(k,1) put(other,2)", "1 nothing", Breaks},
		{"put(k,1) delete(k)", "nothing 1 nothing", Holds},
		{"put(k,1) delete(k)", "1 nothing 1", Breaks},
		{"put(k,1) put(k,2) C1:put(k,1)#3", "1 2 1", Holds},
		{"put(k,1) put(k,2) C1:put(k,1)#3", "2 1 2", Breaks},
	} {
		t.Run(c.writes+": "+c.answers, func(t *testing.T) {
			executedWithoutReplies(t, strings.Fields(c.writes)...).
				reads("k", strings.Fields(c.answers)...).requireStatus(c.want, "linearizable")
		})
	}
}

func TestReadOrderAllowsConcurrencyAndOtherKeys(t *testing.T) {
	written := func() *checkedTrace {
		return executedWithoutReplies(t, "put(j,1)", "put(k,1)", "put(k,2)").reads("k", "1", "1")
	}
	written().issues(c1, "get(k)").reads("k", "2").getsResult(c1, "get(k)", "1").
		requireStatus(Holds, "linearizable")
	written().reads("j", "nothing").requireStatus(Holds, "linearizable")
}

func TestEmptyServerMustNotUndoAReadThatShowedAState(t *testing.T) {
	executedWithoutReplies(t, "put(k,1)").issues(c2, "get(k)").getsReply(c2, "get(k)", "put(k,1)").
		reads("k", "nothing").requireViolation("linearizable", 5, 3)
}

func TestReversedReadDoesNotDisplaceAStaleOne(t *testing.T) {
	r := executedWithoutReplies(t, "put(k,1)").reads("k", "1", "nothing")
	r.requireViolation("linearizable", 5, 3)
	r.getsReply(c1, "put(k,1)", "put(k,1)").reads("k", "nothing").
		requireViolation("linearizable", 8, 6)
}

func TestUnexecutedWriteExplainsNoRead(t *testing.T) {
	for _, c := range []struct{ executed, lost, answer string }{
		{"put(k,1)", "delete(k)", "nothing"},
		{"put(k,1) put(k,2)", "C1:put(k,1)#3", "1"},
		{"put(k,1) delete(k)", "C1:put(k,1)#3", "1"},
	} {
		writes := strings.Fields(c.executed)
		last := writes[len(writes)-1]
		written := func() *checkedTrace { return executedWithoutReplies(t, writes...) }
		confirmed := func() *checkedTrace { return written().getsReply(c1, last, writes...) }
		for name, begin := range map[string]func() *checkedTrace{
			"confirmed": confirmed,
			"read": func() *checkedTrace {
				return written().issues(c2, "get(k)").getsReply(c2, "get(k)", writes...)
			},
			"diverged": func() *checkedTrace { return confirmed().executes(s2, "put(other,1)") },
		} {
			t.Run(c.executed+" "+name, func(t *testing.T) {
				r := begin()
				issued := len(r.log.Records)
				r.issues(c1, c.lost).reads("k", c.answer).
					requireViolation("linearizable", issued+2, issued)

				// The write needs no reply, only an execution.
				begin().issues(c1, c.lost).executes(s1, append(writes, c.lost)...).
					reads("k", c.answer).requireStatus(Holds, "linearizable")
			})
		}
	}
}

func TestExecutedWriteExplainsAReadAlthoughAnEqualOneIsLost(t *testing.T) {
	executedWithoutReplies(t, "put(k,1)", "delete(k)").getsReply(c1, "put(k,1)", "put(k,1)").
		issues(c1, "C1:delete(k)#3").reads("k", "nothing").requireStatus(Holds, "linearizable")
}
