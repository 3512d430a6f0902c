package narrator

// templates holds the only wording of each kind of fact, without a capital letter or a period. No
// program reads the result, and no hash covers it, so it can be reworded freely.
//
// A name in braces stands for a field of the [Fact]; see writer.field. If the name has a capital
// letter, the field is also the grammatical subject of what follows. Angle brackets hold the forms
// for a singular subject, a plural one and "you", of which the last may be left out, and <s> is
// short for <s|>. Text in square brackets is omitted if a field in it is absent.
var templates = [numKinds]string{
	Violation:      "{finding}",
	NodesCrash:     "{Nodes} crash<es|>",
	NodesRestart:   "{Nodes} restart<s>",
	SpareStarts:    "the spare server {node} starts",
	Healed:         "the network is healed",
	LinkCut:        "{nodes} cannot reach each other",
	LinkMended:     "{nodes} can reach each other again",
	Partitioned:    "the network is partitioned into {sides}[, but everyone can reach {nodes}]",
	Side:           "{names}",
	Losses:         "{count} messages are lost: {clauses}",
	ManyLosses:     "{count} messages are lost, beginning with {clauses}",
	LostBatch:      "{message} from {nodes} to {receivers}",
	Proposes:       "{Node} propose<s>[ {entries}]",
	Requests:       "{Node} request<s> {entries}",
	Sends:          "{Node} send<s> {entries} to {nodes}",
	Resends:        "{Node} resend<s> {entries}[ to {nodes}]",
	Executes:       "{Nodes} execute<s> {entries}",
	AnswersAgain:   "{node} has already executed {value}, so it answers the duplicate without executing it again",
	GetsReply:      "{Node} get<s> a reply to {entries}",
	GetsResult:     "{Node} get<s> the reply {result} to {value}",
	Commits:        "{Nodes} commit<s> {entries}",
	Aborts:         "{Nodes} abort<s> {entries}",
	AsksForMembers: "{node} is asked to change the members to {nodes}",
	AsksToJoin:     "{node} asks to become a member",
	AsksToLeave:    "{node} asks to leave the cluster",
	QuorumAccepts:  "now {value} is chosen[ for view {slot}], because a quorum ({quorum}) has accepted it[ in ballot {ballot}]",
	ViewMembers:    "{node} enters view {ballot}, whose members are {nodes}",

	ValueChosen:       "now {value} is chosen, because a quorum ({quorum}) has accepted it[ in ballot {ballot}]",
	ValueChosenToo:    "now {value} is chosen too, because a quorum ({quorum}) has accepted it[ in ballot {ballot}]",
	Learns:            "{Node} learn<s> that {value} is chosen",
	Believes:          "{Node} believe<s> that {value} is chosen, although it is not",
	Retries:           "{Node} propose<s>[ {entries}] in a new attempt, ballot {ballot}",
	ReusesBallot:      "{Node} propose<s>[ {entries}] in a new attempt, using ballot {ballot} again",
	Report:            "{node} reported accepting {value} in ballot {ballot}",
	Adopts:            "{Node} adopt<s> {value}[ instead of <its|your> own {otherValue}], because {parts}",
	AdoptsHighest:     "{Node} adopt<s> {value}[ instead of <its|your> own {otherValue}], because {parts}, the highest ballot reported",
	AdoptsLower:       "{Node} adopt<s> {value}[ instead of <its|your> own {otherValue}], because {first}, although {last}",
	KeepsOwnValue:     "{Node} keep<s> <its|your> own value {value}, although {parts}",
	HearsNoVote:       "{Node} continue<s> with {value}, because {Quorum} had not voted when <it|they|you> promised",
	HearsHiddenVote:   "{Node} continue<s> with {value}, because {quorum} promised without mentioning a vote",
	VoteOutsideQuorum: "{Nodes} accepted {value} in ballot {ballot}, but <is|are> not in this quorum",
	SkipsPhase1:       "{Node} skip<s> phase 1, and ask<s> for votes for {value} in ballot {ballot}",
	VoteUnheard:       "no promise reports that {nodes} accepted {value} in ballot {ballot}",

	Rejects:           "{Nodes} reject<s> ballot {ballot} from {peer}, because <it has|they have|you have> promised ballot {otherBallot}",
	RejectsToo:        "{Nodes} refuse<s> it too",
	RejectsUnpromised: "{Node} reject<s> ballot {ballot} from {peer}, which <it has|you have> not promised",
	RejectsRepeat:     "{Node} reject<s> {cause} from {peer}, having already promised that ballot",
	Ignores:           "{node} ignores {message}, because it has lost its disk and no longer votes",

	Restarts:                "{Node} restart<s>",
	RestartsEmpty:           "{Node} restart<s> with an empty disk",
	RestartsRemembering:     "{Node} restart<s> from <its|your> disk, with {parts}",
	RestartsForgetting:      "{Node} restart<s>, and <has|have> forgotten {parts}",
	RestartsEmptyForgetting: "{Node} restart<s> with an empty disk, and <has|have> forgotten {parts}",
	ItsPromise:              "<its|your> promise for ballot {ballot}",
	ItsVote:                 "<its|your> vote for {value} in ballot {ballot}",
	ItsChosenValue:          "the chosen value {value}",
	ItsProgress:             "<its|your> progress in ballot {ballot}",
	NoLongerVotes:           "<it|you> no longer vote<s>, because <it|you> might contradict an earlier promise or vote",
	NoLongerProposes:        "<it|you> no longer propose<s>, because <it|you> might use a ballot twice",

	HidesVote:           "{Node} promise<s> ballot {ballot} without mentioning <its|your> vote for {otherValue} in ballot {otherBallot}",
	OverwritesNewerVote: "{Node} accept<s> {value} in ballot {ballot}, which overwrites <its|your> newer vote for {otherValue} in ballot {otherBallot}",
	CountsRepeats:       "{Node} get<s> <its|your> quorum only by counting {parts}",
	RepeatedPromise:     "{node}'s promise {times}",
	RepeatedVote:        "{node}'s vote {times}",
	BreaksPromise:       "{Node} accept<s> {value} in ballot {ballot}, although <it|you> had promised ballot {otherBallot}",
	ForgetsPromise:      "{Node} accept<s> {value} in ballot {ballot}, having forgotten that <it|you> promised ballot {otherBallot}",

	WouldHear:              withTheRule + "heard of {value}, and proposed it",
	WouldHearOrBlock:       withTheRule + "either heard of {value} or blocked ballot {ballot}",
	WouldPropose:           withTheRule + "proposed {value}",
	WouldWait:              withTheRule + "waited for another acceptor",
	WouldReject:            withTheRule + "rejected ballot {ballot}",
	WouldRememberPromise:   withTheRule + "remembered <its|your> promise",
	WouldRememberAndReject: withTheRule + "remembered <its|your> promise, and rejected ballot {ballot}",
	WouldTell:              withTheRule + "told {peer} about {value}",
	WouldRememberVote:      withTheRule + "remembered <its|your> vote",
	WouldRememberBallot:    withTheRule + "remembered not to use ballot {ballot} again",

	StartsElection: "{node} starts an election with ballot {ballot}",
	FailsElection:  "{node} starts ballot {ballot}, [which {Quorum} promise<s>, ]but does not become the leader",
	Leads:          "{node} becomes the leader with ballot {ballot}[, which {Quorum} <has|have> promised]",
	ProposesEntry:  "{node} proposes {entries} for {slots} in ballot {ballot}",
	Recovers:       "{node} recovers {Entries} in {slots}, because {nodes} reported accepting <it|them> in ballot {otherBallot}, the highest ballot that {quorum} reported there",
	TakesFreeSlot:  "{node} proposes {entries} for {slots} in ballot {ballot}, because {quorum} reported no vote there",
	FillsGap:       "{node} fills the gap in {Slots} with <a no-op|no-ops>, because {quorum} reported no vote there",
	IgnoresReport:  "{node} proposes {entries} for {slots} in ballot {ballot}, although {nodes} reported accepting {otherValue} there in ballot {otherBallot}",
	Outranked:      "that replaces {entries}, which {nodes} accepted in the lower ballot {ballot}",
	OutsideQuorum:  "{Nodes} accepted {entries} in ballot {ballot}, but <is|are> not in this quorum",
	Unreported:     "{Nodes} accepted {entries} in ballot {ballot}, but the proposer has not heard of that",
	FewVotes:       "only {Quorum} vote<s> for {them} in this ballot",
	NoVotes:        "no server votes for {them} in this ballot",

	SlotChosen:     "now {Entries} <is|are> chosen in {slots}, because a quorum ({quorum}) has accepted <it|them> in ballot {ballot}",
	SlotChosenToo:  "now {Entries} <is|are> chosen in {slots} too, because a quorum ({quorum}) has accepted <it|them> in ballot {ballot}",
	AlreadyChosen:  "it is a duplicate of the command in slot {slot}",
	Displaced:      "so {Entries} lose<s> <its slot|their slots>",
	Lost:           "so {Entries} lose<s> <its slot|their slots>, and <is|are> not chosen in any other",
	Uncontested:    "without a rival, {Entries} <is|are> chosen in {slots}",
	RepeatedChange: "a repeated change of members is chosen in {slots}, where it acts as a no-op",
	Padding:        "the leader fills {Slots} with <a no-op|no-ops>, so that the change takes effect without further commands",

	Overwrites:       "{nodes} replaces its vote for {entries} in {slots} by one for {parts}",
	ItsEntry:         "{entries}",
	SkipsDuplicate:   "{node} skips {entries} in {slots} as a duplicate, having executed it in slot {slot}",
	ExecutesUnchosen: "{node} executes {value} in slot {slot}, although it has not been chosen there",
	NewMembers:       "from slot {slot} on, the members are {nodes}",
	TakesSnapshot:    "{Nodes} replace<s> the executed entries of <its log|their logs> with a snapshot",
	GetsSnapshot:     "{node} receives a snapshot from {peer}, in place of the entries up to slot {slot}",
	GetsOldSnapshot:  "{node} receives an outdated snapshot from {peer}, which ends at slot {slot}",

	OnlyChosen:        "only {value} is chosen",
	NobodyKnows:       "no node knows that yet",
	NothingChosen:     "no value is chosen",
	LacksPromises:     "the proposer of ballot {ballot} has received {count} of the {needed} promises that it needs",
	LacksVotes:        "ballot {ballot} has {count} of the {needed} votes that it needs",
	LacksOnlyPromise:  "the proposer of ballot {ballot} has received no promises",
	LacksOnlyVote:     "ballot {ballot} has no votes",
	CanChooseAny:      "a new ballot can still choose any value",
	CanChooseOnly:     "unless a delayed message arrives first[ or {Nodes} restart<s>], a new ballot can choose only {alternatives}",
	LogHolds:          "the log holds {entries} in {slots}",
	LogLacks:          "it lacks {Entries}, which <was|were> proposed but not chosen",
	Decisions:         "{clauses}",
	Undecided:         "no node commits or aborts {entries}",
	StillWaits:        "{Nodes} <is|are> still waiting for the outcome of {entries}",
	CommandAnswered:   "the client's command gets a reply",
	CommandUnanswered: "the client's command gets no reply",
	CommandsAnswered:  "{Clients} get<s> replies to {count} of <its|their> {needed} commands",
	StillDown:         "at the end, {Nodes} <is|are> down",
	NoReply:           "{Node} <has|have> no reply to {entries}",
	RandomLosses:      "{Count} message< is|s are> lost along the way",
	Safe:              "no safety check fails in this run",
}

// openTemplate returns the wording of a fact that may still change, which must not sound final.
func openTemplate(kind Kind) string {
	switch kind {
	case FewVotes:
		return "so far, only {Quorum} <has|have> voted for {them} in this ballot"
	case NoVotes:
		return "no server has voted for {them} in this ballot yet"
	case Lost:
		return "so {Entries} lose<s> <its slot|their slots>, and <is|are> not yet chosen in another"
	case LogLacks:
		return "it lacks {Entries}, which <was|were> proposed but <is|are> not chosen yet"
	case CommandUnanswered:
		return "the client's command has no reply yet"
	case CommandsAnswered:
		return "{Clients} <has|have> replies to {count} of <its|their> {needed} commands"
	}
	return templates[kind]
}

const withTheRule = "with the rule in place, {Node} would have "
