package check

import (
	"strings"
	"testing"
)

func TestLinearizabilityCheckUsesTheValueReadIfAReplyHasNoHistory(t *testing.T) {
	const first, second = "put(k,1)", "C1:put(k,2)#2"
	written := func() *checkedTrace {
		return newTrace(t).issues(c1, first).getsReply(c1, first, first).
			issues(c1, second).getsReply(c1, second, first, second)
	}
	read := func(r *checkedTrace, command, answer string) *checkedTrace {
		return r.issues(c2, command).getsResult(c2, command, answer)
	}
	read(written(), "get(k)", "nothing").requireViolation("linearizable", 5, 3)
	read(written(), "C2:get(k)#9", "1").requireViolation("linearizable", 5, 3)
	read(written(), "get(k)", "2").requireStatus(Holds, "linearizable")
	read(written(), "get(other)", "nothing").requireStatus(Holds, "linearizable")
	read(written().issues(c1, "delete(k)"), "get(k)", "nothing").
		requireStatus(Holds, "linearizable")
	read(written().issues(c1, "C1:put(k,1)"), "get(k)", "1").requireStatus(Holds, "linearizable")
}

func TestReadMayMissAWriteThatIsConfirmedAfterItBegan(t *testing.T) {
	newTrace(t).issues(c1, "a").getsReply(c1, "a", "a").issues(c1, "put(k,1)").issues(c2, "get(k)").
		getsReply(c1, "put(k,1)", "a", "put(k,1)").getsResult(c2, "get(k)", "nothing").
		requireStatus(Holds, "linearizable")
}

func FuzzParseCommand(f *testing.F) {
	f.Add("k", "v")
	f.Add("a:b", "f(1,2)#3")
	f.Add(")(", "")
	f.Add("C1:put(k,", "\xff")
	f.Fuzz(func(t *testing.T, key, value string) {
		r := newTrace(t)
		parse := func(text string) [3]string {
			name, k, v := r.judge.parseCommand(r.log.Names.Of(text))
			return [3]string{string(name), string(k), string(v)}
		}
		parse(key + value) // arbitrary text must not cause a panic
		if strings.Contains(key, ",") {
			return // the first comma ends a key
		}
		for command, want := range map[string][3]string{
			"get(" + key + ")":               {"get", key, ""},
			"put(" + key + "," + value + ")": {"put", key, value},
		} {
			for _, text := range []string{command, "C1:" + command + "#7"} {
				if got := parse(text); got != want {
					t.Errorf("parsing %q: got %q, want %q", text, got, want)
				}
			}
		}
	})
}
