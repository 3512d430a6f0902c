package account

import (
	"regexp"
	"strconv"
	"strings"
)

// A Claim is one clause of a line, before it is put into words. The whole-node simulation compares
// claims with what has really happened.
type Claim struct {
	Form         Form
	Nodes, Peers []uint8
	By           Time
	Length       Bounds
	Quorum       int
}

// Bounds say how long something has lasted. Most is Unlimited if nothing limits the time.
type Bounds struct{ Least, Most Time }

// Unlimited is later than any event, and longer than any period.
const Unlimited = forever

// A Form is the wording of a claim. The claim's fields replace their names, as in {nodes}. In
// {starts|start}, the number of nodes chooses the word. No two forms below may be equal.
type Form string

// These forms say more than a band of the timeline does. Others are written where they are used.
const (
	StartsNewCluster Form = "{nodes} {starts|start} without any data, as in a new cluster"
	StartsOnNewDisk  Form = "{nodes} {starts|start} without any data, as on {a new disk|new disks}"
	StartsAgain      Form = "{nodes} {starts|start} again"
	StartsWithData   Form = "{nodes} {starts|start} with {its|their} existing data"
	IsHeardAgain     Form = "{nodes} {is|are} heard again"
	Follows          Form = ", and {follows|follow} {peers}"

	ShutsDown      Form = "{nodes} {shuts|shut} down"
	StopsWithError Form = "{nodes} {stops|stop} with the error"
	SeemsKilled    Form = "{nodes} {falls|fall} silent without recording a shutdown, as if killed"
	// In these two, the process has ended between the time of the line and By.
	EndsUnseen     Form = "the {recording|recordings} of {nodes} {ends|end} without a shutdown, as in a crash or a power cut"
	EndsOrIsCopied Form = "the {recording|recordings} of {nodes} {ends|end} without a shutdown. That means a crash or a power cut, unless the files are copies"

	IsElected      Form = "{nodes} leads"
	IsElectedAgain Form = "{nodes} leads again"
	TakesOver      Form = "{peers} hands over, and {nodes} leads"
	WasElected     Form = "{nodes} became the leader at this time or earlier"
	EndsOutage     Form = ", after {length} without a working leader"
	// In this one, the silence has ended at the time By.
	ReplacesSilent Form = ". It replaces {peers}, which had been silent for {length}"

	BecomesVoter Form = "{nodes} becomes a voter"
	RegainsVote  Form = "{nodes} gets its vote back, on a new disk"
	LosesVote    Form = "{nodes} is removed from the voters"
	AreVoters    Form = "the voters are now {nodes}"
	KeepVotes    Form = "the configuration changes, and a write needs {quorum} of the same voters"

	HasEarlierFault Form = " The recordings also hold an earlier fault or change, at {by}."
	IsDown          Form = "{nodes} {is|are} down"
	IsSilent        Form = "{nodes} {is|are} silent"
	LeadsAtEnd      Form = "{peers} leads"
	HasHadNoLeader  Form = "there has been no working leader for {length}"
	HasNoLeader     Form = "there is no working leader"
	ShowsNoLeader   Form = "the recordings show no working leader"

	LacksRecording    Form = "The {recording|recordings} of {nodes} {is|are} missing, so the trace shows only what {its|their} peers heard. To add {it|them}, pass {its data directory|their data directories}, or copies of {its|their} flight-* files, to `synod trace`."
	BeginsWithNewDisk Form = "The {recording|recordings} of {nodes} {begins|begin} with {its new disk|their new disks}, so until then the trace shows only what {its|their} peers heard."
	GivesTheTime      Form = "The nodes' clocks disagree. All times are by the clock of {nodes}, while "
	ClockIsAhead      Form = "that of {nodes} is {length} ahead"
	ClockIsBehind     Form = "that of {nodes} is {length} behind"
	SharesNoMessage   Form = "No recorded message connects {nodes} with {peers}, so their clocks could not be compared."
)

var choicePattern = regexp.MustCompile(`\{([^{}|]*)\|([^{}]*)\}`)

// say adds a claim to a line, and returns its words.
func (l *Line) say(c Claim) string {
	l.Claims = append(l.Claims, c)
	by := ""
	if l.clock != nil {
		by = l.clock(c.By)
	}
	return strings.NewReplacer(
		"{nodes}", nodesText(c.Nodes, l.Leader),
		"{peers}", nodesText(c.Peers, l.Leader),
		"{by}", by,
		"{length}", c.Length.text(),
		"{quorum}", strconv.Itoa(c.Quorum),
	).Replace(choicePattern.ReplaceAllString(string(c.Form), pick(c.Nodes, "$1", "$2")))
}

func (l *Line) sayAll(claims []Claim) (clauses []string) {
	for _, c := range claims {
		clauses = append(clauses, l.say(c))
	}
	return clauses
}

// sayOf is like say, but says nothing if there are no nodes.
func (l *Line) sayOf(nodes []uint8, form Form) string {
	if len(nodes) == 0 {
		return ""
	}
	return l.say(Claim{Form: form, Nodes: nodes})
}
