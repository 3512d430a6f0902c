package fuzz

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/protocols"
)

// maxScriptedMessageFaults limits how many explicit steps may replace the random loss and
// duplication of messages. A longer list would be harder to understand than a loss rate.
const maxScriptedMessageFaults = 200

// scriptRandomMessageFaults replaces random message loss and duplication with one explicit step per
// affected message, and reports whether the plan still fails in the same way.
func (s *shrinker) scriptRandomMessageFaults() bool {
	words := randomFaultClauseRegexp.FindAllString(
		strings.Join(s.smallestPlan.worldHeaderLines(), "\n"), -1)
	if len(words) == 0 || (len(words) == 1 && words[0] == " reorder") {
		return false
	}

	o := s.runner.Run(s.smallestPlan, false)
	if len(o.randomFaults) > maxScriptedMessageFaults {
		return false
	}

	return s.tryChange(func(p *Plan) {
		for i := range p.World {
			reorder := strings.Contains(p.World[i].Line, " reorder")
			p.World[i].Line = randomFaultClauseRegexp.ReplaceAllString(p.World[i].Line, "")
			if reorder {
				p.World[i].Line += " reorder"
			}
		}

		var steps []Step
		for i := range o.randomFaults {
			steps = append(steps,
				Step{Text: p.scriptedMessageFaultStep(&o.randomFaults[i]), Try: true})
		}
		p.Steps = append(steps, p.Steps...)
	})
}

func (p *Plan) worldHeaderLines() []string {
	var lines []string
	for _, o := range p.World {
		lines = append(lines, o.Line)
	}
	return lines
}

// scriptedMessageFaultStep returns the step that explicitly loses or duplicates the message in x.
func (p *Plan) scriptedMessageFaultStep(x *randomMessageFault) string {
	verb := "lose "
	if x.duplicated {
		verb = "duplicate "
	}
	name, _, _ := strings.Cut(p.Protocol, " ")
	kind := protocols.Find(name).Kinds[x.messageKind].Name
	return verb + kind + " #" + strconv.Itoa(int(x.ordinalOnLink)) + " " + p.nodeName(int(x.from)) +
		" -> " + p.nodeName(int(x.to))
}

// nodeName returns the name of the node with the given index in the run: servers first, then
// clients.
func (p *Plan) nodeName(index int) string {
	if index < p.serverCount() {
		return serverName(index + 1)
	}
	return clientName(p.Clients[index-p.serverCount()])
}
