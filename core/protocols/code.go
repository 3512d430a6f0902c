package protocols

import "slices"

// Code says which code runs the protocol with the options o. The label is "production core" or
// "teaching model", and the explanation is short. A missing option has its default value.
func (p *Protocol) Code(o Options) (label, explanation string) {
	const production = "production core"
	o = p.Given(func(option string) []string { return o[option] })
	switch p.Name {
	case paxosProtocol.Name:
		return production, "The proposers and acceptors run the same Go code as those in a real Synod node, here for a single value and on a simulated network. " +
			"The learners use code that a real node does not run."
	case multiPaxosProtocol.Name:
		return production, "The servers run the same Go replica as a real Synod node, on simulated disks and a simulated network" +
			olderElectionRules(o) + "." + olderDamageHandling(o)
	}
	return "teaching model", "This is a separate implementation that was written for teaching, and a real Synod node does not run it."
}

// olderElectionRules returns a clause that says how the elections of multi-paxos differ from those
// of a real node, or "" if they do not.
func olderElectionRules(o Options) string {
	const older = "the older election rules of release "
	switch {
	case slices.Contains(o["rules"], "1"):
		return ", but with " + older + "0.4"
	case slices.Contains(o["rules"], "0"):
		return ", but with " + older + "0.3"
	case o.Word("older") != "none":
		return ", but some of them start with " + older + "0.3"
	}
	return ""
}

// olderDamageHandling returns a sentence if a damaged server of multi-paxos stays down, or "".
func olderDamageHandling(o Options) string {
	if o.Word("damage") != "stop" {
		return ""
	}
	return " Unlike a real node, a server with a damaged disk stays down."
}
