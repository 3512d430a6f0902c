package scene

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

var (
	serverNames = regexp.MustCompile(`S\d`)
	commandText = regexp.MustCompile(`(?:put|get)\((\w+),?(\w*)\)`)
)

// A claim is a form of caption, with the test of whether it is true. m holds the parts of the
// caption: m[1] is the first.
type claim struct {
	form   *regexp.Regexp
	isTrue func(o *oracle, m []string) bool
}

// newClaim compiles a form, in which @ is one or more servers, # is a number, and * is any text.
func newClaim(form string, isTrue func(o *oracle, m []string) bool) claim {
	pattern := strings.NewReplacer("@", `(S\d(?:(?:, | and )S\d)*)`, "#", `(\d+)`, "*", `(.+?)`,
		".", `\.`).Replace(form)
	return claim{regexp.MustCompile("^" + pattern), isTrue}
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

func allOf(names string, is func(name string) bool) bool {
	return !slices.ContainsFunc(serverNames.FindAllString(names, -1),
		func(name string) bool { return !is(name) })
}

func noneOf(names string, is func(name string) bool) bool {
	return !slices.ContainsFunc(serverNames.FindAllString(names, -1), is)
}

func (o *oracle) areUp(up, of string) bool {
	return int64(o.countMembers(o.isUp)) == number(up) && int64(len(o.members())) == number(of)
}

func (o *oracle) hasLostVote(name, slot string) bool {
	log, _ := o.logOf(name)
	return o.unsound[name] && o.lastVote(name, number(slot)) != 0 && log[number(slot)] == 0
}

func (o *oracle) reportedLostVote(name, slot string) bool {
	return o.happened(0, o.now, func(r *trace.Record) bool {
		return r.Node == o.node(name) && o.text(r.Note) == "has lost its vote in slot "+slot
	})
}

func (o *oracle) isDoubtOf(name string, r *trace.Record) bool {
	return r.Node == o.node(name) && o.text(r.Note) == trace.Doubts
}

func (o *oracle) isFetching(name string) bool {
	_, lost := o.logOf(name)
	return o.isUp(name) && len(lost) > 0
}

// sentenceClaims has an entry for every sentence of a caption, so a new sentence needs one too.
var sentenceClaims = []claim{
	newClaim("Two values were chosen for slot #. First a majority chose *, and then *.$",
		func(o *oracle, m []string) bool {
			v := o.chosen[number(m[1])]
			return len(v) > 1 && o.isCalled(v[0], m[2]) && o.isCalled(v[1], m[3])
		}),
	newClaim("(A|\\d+) confirmed writes? (?:is|are) lost. No server has * any more.",
		func(o *oracle, m []string) bool {
			lost := o.lostWrites()
			return int64(len(lost)) >= max(number(m[1]), 1) &&
				slices.ContainsFunc(lost, func(v trace.Value) bool { return o.isCalled(v, m[2]) })
		}),
	newClaim("A read returned stale data. It answered “*”", func(o *oracle, m []string) bool {
		answer, _ := o.staleRead()
		return answer == m[1]
	}),
	newClaim("A rule of Paxos has been broken. *$", func(o *oracle, _ []string) bool {
		return o.happened(o.now-3e6, o.now,
			func(r *trace.Record) bool { return r.Kind == trace.Violation })
	}),
	newClaim("All servers are stopped.",
		func(o *oracle, _ []string) bool { return o.countMembers(o.isUp) == 0 }),
	newClaim("Only # of # servers (?:is|are) up. A write needs #.",
		func(o *oracle, m []string) bool {
			return o.areUp(m[1], m[2]) && number(m[3]) == int64(o.majority()) &&
				number(m[1]) < number(m[3])
		}),
	newClaim("No server can reach a majority.",
		func(o *oracle, _ []string) bool { return o.countMembers(o.reachesMajority) == 0 }),
	newClaim("There is no leader", func(o *oracle, _ []string) bool { return len(o.leading) == 0 }),
	newClaim("@ has stopped, and the cluster has no leader.",
		func(o *oracle, m []string) bool { return !o.isUp(m[1]) && len(o.leading) == 0 }),
	newClaim("@ has stopped.", func(o *oracle, m []string) bool { return !o.isUp(m[1]) }),
	newClaim("@ has started.", func(o *oracle, m []string) bool {
		return o.recently(trace.Restart, m[1]) && !slices.Contains(o.members(), m[1])
	}),
	newClaim("@ restarts with the log on its disk.",
		func(o *oracle, m []string) bool { return o.isUp(m[1]) && !o.unsound[m[1]] }),
	newClaim("@ restarts(?:, but its disk has forgotten| from a disk that has been damaged)",
		func(o *oracle, m []string) bool { return o.isUp(m[1]) && o.unsound[m[1]] }),
	newClaim("@ finds its disk damaged",
		func(o *oracle, m []string) bool { return o.isFetching(m[1]) }),
	newClaim("@ has copied the chosen entries back", func(o *oracle, m []string) bool {
		return o.damaged[m[1]] && o.isUp(m[1]) && !o.isFetching(m[1])
	}),
	newClaim("@ has lost its vote in slot #, and says so.", func(o *oracle, m []string) bool {
		return o.hasLostVote(m[1], m[2]) && o.reportedLostVote(m[1], m[2])
	}),
	newClaim("@ (?:has promises from a majority, so it is now|is) the leader.",
		func(o *oracle, m []string) bool { return o.isLeader(m[1]) }),
	newClaim("@ is no longer the leader.",
		func(o *oracle, m []string) bool { return !o.isLeader(m[1]) }),
	newClaim("@ still acts as the leader, but it cannot reach a majority.",
		func(o *oracle, m []string) bool { return o.isLeader(m[1]) && !o.reachesMajority(m[1]) }),
	newClaim("@ are competing to become the leader.",
		func(o *oracle, m []string) bool { return allOf(m[1], o.isCandidate) }),
	newClaim("@ times out and starts ballot #.", func(o *oracle, m []string) bool {
		return o.isCandidate(m[1]) && o.started[m[1]].Ballot == number(m[2])
	}),
	newClaim("@ knows that its leader has stopped, so it starts ballot # at once.",
		func(o *oracle, m []string) bool {
			r := o.started[m[1]]
			return o.isCandidate(m[1]) && r.Ballot == number(m[2]) &&
				o.happened(r.At-5e6, r.At,
					func(r *trace.Record) bool { return r.Kind == trace.Crash })
		}),
	newClaim("@ gives up on @, which has fallen silent.", func(o *oracle, m []string) bool {
		return o.happened(o.now-3e6, o.now, func(r *trace.Record) bool {
			return o.isDoubtOf(m[1], r) && r.To == o.node(m[2])
		})
	}),
	newClaim("@ has given up on its silent leader, so it starts ballot #.",
		func(o *oracle, m []string) bool {
			r := o.started[m[1]]
			return o.isCandidate(m[1]) && r.Ballot == number(m[2]) &&
				o.happened(r.At-10e6, r.At, func(r *trace.Record) bool { return o.isDoubtOf(m[1], r) })
		}),
	newClaim("@ asks the others to accept * in slot #.", func(o *oracle, m []string) bool {
		log, _ := o.logOf(m[1])
		return o.isLeader(m[1]) && o.isCalled(log[number(m[3])], m[2])
	}),
	newClaim("@ found * in a promise and must finish it. * slot #",
		func(o *oracle, m []string) bool {
			for v := range o.voters {
				if v.slot == number(m[4]) && v.ballot < o.leading[m[1]] &&
					o.isCalled(v.value, m[2]) {
					return true
				}
			}
			return false
		}),
	newClaim("A majority has accepted * in slot #, so it is chosen.",
		func(o *oracle, m []string) bool { return o.wasChosen(number(m[2]), m[1]) }),
	newClaim("@ leads, but does not know that * in slot # is chosen.",
		func(o *oracle, m []string) bool {
			log, _ := o.logOf(m[1])
			return o.isLeader(m[1]) && o.wasChosen(number(m[3]), m[2]) && log[number(m[3])] == 0
		}),
	newClaim("@'s unchosen entry is replaced by * in slot #. No ballot had chosen * for",
		func(o *oracle, m []string) bool {
			// Two writes can have the same text, and so can a no-op and a change of members.
			return !o.wasChosen(number(m[3]), m[4]) || m[2] == m[4] ||
				!strings.Contains(m[2]+m[4], "=")
		}),
	newClaim("@'s entry is replaced by * in slot #. A majority had already chosen *.$",
		func(o *oracle, m []string) bool { return o.wasChosen(number(m[3]), m[4]) }),
	newClaim("The members are now @.", func(o *oracle, m []string) bool {
		return slices.Equal(serverNames.FindAllString(m[1], -1), o.members())
	}),
	newClaim("The membership change * is waiting.", func(o *oracle, _ []string) bool {
		for name, p := range o.processes {
			if r, ok := p.(reconfigurableReplica); ok && o.isUp(name) && r.RequestedMembers() != 0 {
				return true
			}
		}
		return false
	}),
	newClaim("The read has returned: *. ", func(o *oracle, m []string) bool {
		return o.happened(o.now-3e6, o.now,
			func(r *trace.Record) bool { return r.Kind == trace.Reply && o.answerText(*r) == m[1] })
	}),
	newClaim("The message * from * to * is lost.", func(o *oracle, m []string) bool {
		return o.happened(o.now-3e6, o.now, func(r *trace.Record) bool {
			return r.Kind == trace.Lose && r.From == o.node(m[2]) && r.To == o.node(m[3])
		})
	}),
	newClaim("All links work again.", func(o *oracle, _ []string) bool {
		return o.countMembers(func(a string) bool {
			return o.countMembers(func(b string) bool { return !o.isLinked(a, b) }) > 0
		}) == 0
	}),
	newClaim("The network is split, with @ cut off from the rest.",
		func(o *oracle, m []string) bool {
			return o.countMembers(func(b string) bool {
				return !strings.Contains(m[1], b) &&
					!noneOf(m[1], func(a string) bool { return o.isLinked(a, b) })
			}) == 0
		}),
	newClaim("The link between (S\\d) and (S\\d) (is cut|works again).",
		func(o *oracle, m []string) bool { return o.isLinked(m[1], m[2]) == (m[3] != "is cut") }),
}

// detailClaims are the second sentences that state a fact about the run. Their forms also match the
// first sentence.
var detailClaims = []claim{
	newClaim("*. # of # servers are up, which is still a majority.",
		func(o *oracle, m []string) bool {
			return o.areUp(m[2], m[3]) && number(m[2]) >= int64(o.majority())
		}),
	newClaim("*. @ leads, and sends heartbeats",
		func(o *oracle, m []string) bool { return o.isLeader(m[2]) && o.reachesMajority(m[2]) }),
	newClaim("*. @ cannot reach a majority.",
		func(o *oracle, m []string) bool { return noneOf(m[2], o.reachesMajority) }),
	newClaim("*. @ has the highest ballot so far, #.", func(o *oracle, m []string) bool {
		return o.reachesMajority(m[2]) && o.started[m[2]].Ballot == number(m[3]) &&
			allOf(m[1], func(name string) bool { return o.started[name].Ballot <= number(m[3]) })
	}),
	newClaim("*. @ cannot hear the leader, but a majority can.", func(o *oracle, m []string) bool {
		for leader := range o.leading {
			if o.reachesMajority(leader) &&
				noneOf(m[2], func(name string) bool { return o.isLinked(name, leader) }) {
				return true
			}
		}
		return false
	}),
	newClaim("@ asks * in slot #. It has # of the # votes", func(o *oracle, m []string) bool {
		slot := number(m[3])
		votes := o.voters[ballotVote{slot, o.leading[m[1]], o.lastVote(m[1], slot)}]
		return number(m[4]) <= int64(len(votes)) && number(m[5]) == int64(o.majority())
	}),
	newClaim("@ * ballot #(?: at once)?. It has # of the # promises",
		func(o *oracle, m []string) bool {
			promises := o.countMembers(func(name string) bool {
				return name == m[1] || o.happened(0, o.now, func(r *trace.Record) bool {
					return r.Kind == trace.Promise && r.Node == o.node(name) &&
						r.Ballot == number(m[3])
				})
			})
			return number(m[4]) <= int64(promises) && number(m[5]) == int64(o.majority())
		}),
	newClaim("* in slot #, so it is chosen. It is a retry of the write in slot #,",
		func(o *oracle, m []string) bool {
			v := o.chosen[number(m[2])][0]
			_, value := o.command(v)
			return value != "" && v == o.chosen[number(m[3])][0] && number(m[3]) < number(m[2])
		}),
	newClaim("*. Their logs are safe on their disks.",
		func(o *oracle, _ []string) bool { return len(o.unsound) == 0 }),
	newClaim("@ *. It still lacks its vote in slot #", func(o *oracle, m []string) bool {
		return o.hasLostVote(m[1], m[3]) && o.reportedLostVote(m[1], m[3])
	}),
	newClaim("@ *. It hides that it has lost its vote in slot #.",
		func(o *oracle, m []string) bool {
			return o.hasLostVote(m[1], m[3]) && !o.reportedLostVote(m[1], m[3])
		}),
	newClaim("*. Ballot # chose *, but the higher ballot # proposed * instead.",
		func(o *oracle, m []string) bool {
			for v, voters := range o.voters {
				if v.ballot == number(m[2]) && o.isCalled(v.value, m[3]) &&
					2*len(voters) > len(o.membersOfSlot(v.slot)) {
					return true
				}
			}
			return false
		}),
}

// factClaims has an entry for every fact on a card, as "headline: text". Each is tested on the
// records of the fact's millisecond, and is true if one of them matches.
var factClaims = map[*regexp.Regexp]func(o *oracle, r *trace.Record, m []string) bool{
	factForm("slot #: *: @ chose it."): func(o *oracle, r *trace.Record, m []string) bool {
		voters := o.voters[ballotVote{number(m[1]), r.Ballot, r.Value}]
		return r.Kind == trace.Accept && (m[2] == "no-op" || o.isCalled(r.Value, m[2])) &&
			slices.Contains(o.chosen[number(m[1])], r.Value) &&
			allOf(m[3], func(name string) bool { return o.lastVote(name, r.Slot) != 0 }) &&
			len(voters) > 0
	},
	factForm("slot #: *: @ learned"): func(o *oracle, r *trace.Record, m []string) bool {
		return r.Kind == trace.Chosen && r.Node == o.node(m[3]) && o.wasChosen(number(m[1]), m[2])
	},
	factForm("*: @ confirmed this write"): func(o *oracle, r *trace.Record, m []string) bool {
		return r.Kind == trace.Reply && o.isCalled(r.Value, m[1]) &&
			o.run.Log.Records[r.Cause-1].From == o.node(m[2])
	},
	factForm("*: @ gave this answer"): func(o *oracle, r *trace.Record, m []string) bool {
		return r.Kind == trace.Reply && o.answerText(*r) == m[1] &&
			o.run.Log.Records[r.Cause-1].From == o.node(m[2])
	},
	factForm("* is gone"): func(o *oracle, _ *trace.Record, m []string) bool {
		return slices.ContainsFunc(o.lostWrites(),
			func(v trace.Value) bool { return o.isCalled(v, m[1]) })
	},
	factForm("@ stops"):                 isEventOfSubject(trace.Crash),
	factForm("@ (?:starts|is damaged)"): isEventOfSubject(trace.Restart),
	factForm("@ leads"):                 isEventOfSubject(trace.Lead),
	factForm("@ recovers"): func(o *oracle, _ *trace.Record, m []string) bool {
		return (o.damaged[m[1]] && !o.isFetching(m[1])) || o.recently(trace.Restart, m[1])
	},
	factForm("@ is added"): func(o *oracle, r *trace.Record, m []string) bool {
		return r.Kind == trace.Configure && strings.Contains(o.text(r.Value), m[1])
	},
	factForm("@ is cut off"): func(o *oracle, r *trace.Record, _ []string) bool {
		return o.text(r.Note) == trace.Cuts
	},
	factForm("* waits"): func(o *oracle, r *trace.Record, m []string) bool {
		return o.text(r.Note) == trace.Proposes && o.isCalled(r.Value, m[1])
	},
	factForm("message lost: * from * to * never"): func(o *oracle, r *trace.Record,
		m []string) bool {
		return r.Kind == trace.Lose && r.From == o.node(m[2]) && r.To == o.node(m[3])
	},
}

func factForm(form string) *regexp.Regexp { return newClaim(form, nil).form }

func isEventOfSubject(kind trace.Kind) func(*oracle, *trace.Record, []string) bool {
	return func(o *oracle, r *trace.Record, m []string) bool {
		return r.Kind == kind && r.Node == o.node(m[1])
	}
}
