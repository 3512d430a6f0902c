package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/protocols"
)

// The rules of this file apply to an exercise both on the page and when an answer is checked.

// correctLogVariants are the options of textbook-log that differ from the default, but break no rule.
var correctLogVariants = []string{
	"joiner=learns", "reads=round", "reads=lease", "reads=anywhere", "taken=snapshot",
}

// ForbidsWipes reports whether an exercise is about a broken rule of textbook-log. A server of that
// protocol votes again after it has lost its disk, so a wipe would solve the exercise without using
// the broken rule.
func ForbidsWipes(p *Protocol) bool {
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

// FatalViolation returns a violated safety property that fails the run, or "". No further step can
// make such a run pass.
func (v *RunVerdict) FatalViolation() string {
	for _, c := range v.Checks {
		needsItToHold := func(o Outcome) bool {
			claim, ok := o.Expect.Claim.(*CheckIs)
			return ok && !o.Met && claim.Check == c.Name
		}
		// Any expected violation excuses the others, except one of a property that is expected to hold.
		isFatal := v.Unclaimed || slices.ContainsFunc(v.Expectations, needsItToHold)
		if c.Status == check.Breaks && isFatal {
			return c.Name
		}
	}
	return ""
}
