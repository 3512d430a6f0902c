package exercise

import (
	"slices"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
)

// wipeRefusal says why an exercise for which forbidsWipes holds does not accept a wipe.
const wipeRefusal = "wipes a disk, which this exercise does not allow, because that breaks textbook-log even with every rule intact"

// correctLogVariants are the options of textbook-log that differ from the default, but break no rule.
var correctLogVariants = []string{
	"joiner=learns", "reads=round", "reads=lease", "reads=anywhere", "taken=snapshot",
}

// forbidsWipes reports whether an exercise is about a broken rule of textbook-log. A server of that
// protocol votes again after it has lost its disk, so a wipe would solve the exercise without using
// the broken rule. playground/src/model/deviations.ts has the same function for the page.
func forbidsWipes(p *scenario.Protocol) bool {
	if p.Name != "textbook-log" {
		return false
	}
	known := protocols.Find(p.Name)
	given := known.Given(p.Get)
	return slices.ContainsFunc(known.Options, func(o protocols.Option) bool {
		value := given.Word(o.Name)
		return value != o.Values[0] && !slices.Contains(correctLogVariants, o.Name+"="+value)
	})
}
