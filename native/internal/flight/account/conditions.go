package account

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/health"
)

const (
	// minEpisode is the length below which a condition that has ended is left out. Many conditions
	// appear for a moment during an election or a restart.
	minEpisode = events.Second
	// minFlaps is the number of such brief episodes in one process that are a fault after all.
	minFlaps = 10
)

// An episodeEnd says what is known about the end of a condition.
type episodeEnd uint8

const (
	cleared         episodeEnd = iota // the node has recorded the end
	endsWithProcess                   // the node had the condition until it stopped or died
	outlastsRecording
	endUnrecorded // the node's release does not record ends, or a slow disk has dropped this one
)

// An episode is a span in which a node reports one health condition without interruption.
type episode struct {
	span
	node     uint8
	identity string      // tells the node's conditions apart
	name     health.Name // "" if an older release has recorded a text that is not in the table
	about    uint8       // the peer that has the condition, or 0
	message  string      // the first one, without its remedy

	beganEarlier bool
	end          episodeEnd
	// mayLastUntil is the latest possible end. It is after the span only if the end is unrecorded.
	mayLastUntil Time
	// recordedUntil is the time of the last event of the process that has reported it.
	recordedUntil Time

	lastLine conditionLine
}

// severity takes a condition without a name for critical, because nothing shows that it is not.
func (e *episode) severity() health.Severity {
	if e.name == "" {
		return health.Critical
	}
	return e.name.Kind().Severity
}

// areRecovery reports whether the episodes are only a new disk's wait for its vote, which has ended.
// That condition is critical while it lasts, but in hindsight it is the normal end of a repair.
func areRecovery(episodes []*episode) bool {
	return !slices.ContainsFunc(episodes, func(e *episode) bool {
		return e.name != health.AwaitingVote || e.end != cleared
	})
}

func (e *episode) isBrief() bool {
	hasEnded := e.end == cleared || e.end == endsWithProcess
	return hasEnded && !e.beganEarlier && e.length() < minEpisode
}

// findEpisodes finds the episodes of all nodes. Those of each node are in the order of their times.
func (h *History) findEpisodes() {
	for _, n := range h.nodes {
		for _, p := range n.processes {
			all := h.withoutKnownOutages(n.episodesOf(p))
			h.episodes = append(h.episodes, withoutBriefEpisodes(all)...)
		}
	}
}

func withoutBriefEpisodes(all []*episode) []*episode {
	flaps := map[string]int{}
	for _, e := range all {
		// A node loses its leader for a moment in every election, which has a line of its own.
		if e.isBrief() && e.name != health.NoLeader {
			flaps[e.identity]++
		}
	}
	return slices.DeleteFunc(all, func(e *episode) bool { return e.isBrief() && flaps[e.identity] < minFlaps })
}

// withoutKnownOutages removes a process's reports that it knows no leader, if the whole cluster has
// none, or if the node has yet to join one.
func (h *History) withoutKnownOutages(all []*episode) []*episode {
	var outside []span
	for _, e := range all {
		if e.name == health.NotBootstrapped || e.name == health.NotJoined || e.name == health.Salvaging {
			outside = append(outside, span{e.from, e.mayLastUntil})
		}
	}
	if len(h.terms) > 0 && h.isFounding(h.period.from) {
		outside = append(outside, span{h.period.from, h.terms[0].from})
	}
	notMember := unite(outside)

	return slices.DeleteFunc(all, func(e *episode) bool {
		if e.name != health.NoLeader {
			return false
		}
		var unexplained Time
		for _, s := range e.without(notMember) {
			unexplained += s.length() - h.timeWithoutLeader(s).length()
		}
		// The node notices a new leader at its next check.
		return unexplained < minEpisode+h.patience
	})
}

func (n *node) episodesOf(p *process) (all []*episode) {
	open := map[string]*episode{}
	finish := func(e *episode, end episodeEnd, latest Time) {
		e.end = end
		e.mayLastUntil = max(e.to, latest)
		delete(open, e.identity)
	}

	for i := range p.events {
		event := &p.events[i]
		if event.Kind == trace.Configure && n.IsBookkeeping(event) {
			// All conditions are repeated after the configuration, so any others have ended.
			repeated := n.repeatedConditions(p.events[i+1:])
			for identity, e := range open {
				if !repeated[identity] {
					finish(e, endUnrecorded, event.At)
				}
			}
		}

		line, ok := n.parseConditionLine(event)
		if !ok {
			continue
		}
		e := open[line.identity]
		if line.prefix == events.NoLongerSays {
			if e != nil {
				e.to = max(e.to, event.At)
				finish(e, cleared, e.to)
			}
			continue
		}

		// An older release writes another line whenever a detail changes. It writes the very same line
		// again only if the condition had ended.
		isRepetition := e != nil && line.prefix == events.Says && line.text == e.lastLine.text && e.to < event.At
		if isRepetition {
			finish(e, endUnrecorded, event.At)
		}
		if e == nil || isRepetition {
			e = line.beginEpisode(n.Node, event.At)
			e.recordedUntil = p.last
			open[line.identity] = e
			all = append(all, e)
		}
		e.to = max(e.to, event.At)
		e.lastLine = line
	}

	for _, e := range open {
		// An older release shows that a condition lasts only by repeating it in a fetched recording.
		isRepeatedAtEnd := e.lastLine.prefix == events.StillSays && p.last-e.to <= p.patience
		switch {
		case !p.hasCurrentFormat && !isRepeatedAtEnd:
			finish(e, endUnrecorded, p.endsAt)
		case p.ending == superseded:
			e.to = max(e.to, p.last)
			finish(e, endUnrecorded, p.returnsAt)
		case p.isKnownToEnd():
			e.to = max(e.to, p.endsAt)
			finish(e, endsWithProcess, e.to)
		default:
			e.to = max(e.to, p.last)
			finish(e, outlastsRecording, e.to)
		}
	}
	return all
}

// repeatedConditions returns the identities of the conditions that the first events repeat.
func (n *node) repeatedConditions(following []events.Event) map[string]bool {
	identities := map[string]bool{}
	for i := range following {
		line, ok := n.parseConditionLine(&following[i])
		if !ok || line.prefix != events.StillSays {
			break
		}
		identities[line.identity] = true
	}
	return identities
}

// A conditionLine is a note that a condition begins, persists or ends.
type conditionLine struct {
	prefix, text string
	identity     string
	name         health.Name
}

// namePattern admits only names that are fit for a timeline, because a recording may be damaged.
var namePattern = regexp.MustCompile(`^[a-z][a-z0-9_]{0,39}$`)

func (n *node) parseConditionLine(e *events.Event) (line conditionLine, ok bool) {
	for _, prefix := range [...]string{events.Says, events.StillSays, events.NoLongerSays} {
		text, found := strings.CutPrefix(n.Note(e), prefix)
		if !found {
			continue
		}

		line = conditionLine{prefix: prefix, text: text, identity: n.Condition(e)}
		if name, _, _ := strings.Cut(line.identity, " "); namePattern.MatchString(name) {
			line.name = health.Name(name)
		} else {
			line.identity = withoutNumbers(withoutAdvice(text))
		}
		return line, true
	}
	return line, false
}

func (l *conditionLine) beginEpisode(id uint8, at Time) *episode {
	e := &episode{
		span:         span{at, at},
		node:         id,
		identity:     l.identity,
		name:         l.name,
		message:      withoutAdvice(l.text),
		beganEarlier: l.prefix == events.StillSays,
	}
	if _, subject, found := strings.Cut(l.identity, " "); found && l.name != "" {
		if peer, err := strconv.ParseUint(subject, 10, 8); err == nil && uint8(peer) != id {
			e.about = uint8(peer)
		}
	}

	// The text from an older release reveals the name, unless the node has added details.
	if e.name == "" {
		if i := slices.IndexFunc(health.Table, func(k health.Kind) bool { return k.What == e.message }); i >= 0 {
			e.name = health.Table[i].Name
		}
	}
	return e
}

// withoutAdvice cuts a health condition at the semicolon before its remedy. A remedy is in the
// imperative, so a part that begins with "this" still belongs to the description.
func withoutAdvice(message string) string {
	parts := strings.Split(message, "; ")
	end := 1
	for end < len(parts) && strings.HasPrefix(parts[end], "this ") {
		end++
	}
	return strings.Join(parts[:end], "; ")
}

// withoutNumbers removes the details that change while a condition lasts. It keeps the numbers of
// nodes.
func withoutNumbers(message string) string {
	var kept []string
	previous := ""
	for word := range strings.FieldsSeq(message) {
		if previous == "node" || !strings.ContainsFunc(word, unicode.IsDigit) {
			kept = append(kept, word)
		}
		previous = word
	}
	return strings.Join(kept, " ")
}

// lastsToTheEnd reports whether a condition was in effect when the recordings were taken.
func (h *History) lastsToTheEnd(e *episode) bool {
	if e.end != outlastsRecording {
		return false
	}
	n := h.node(e.node)
	p := n.processAt(e.to)
	isLastProcess := p == n.processes[len(n.processes)-1]
	// The last line of an idle node can be a minute old.
	return isLastProcess && p.ending != frozen && h.period.to < p.latestEnd()+maxUnwritten
}
