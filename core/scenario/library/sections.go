package library

import "strconv"

// A documentSection is a section of a paper or lecture. It has a heading, and a range of scenario
// numbers.
type documentSection struct {
	firstScenario, lastScenario int
	heading                     string
}

// A scenarioCollection is one folder of the scenario library, which usually follows one lecture or
// article. Its scenarios are numbered in the order in which that source presents them.
type scenarioCollection struct {
	name        string
	idPrefix    byte   // the first letter of its ids
	description string // describes the document to someone who has not read it
	sections    []documentSection
}

// scenarioCollections lists the five introductions to Paxos that the library follows, and two
// collections: the ideas that they share, and the mistakes of implementers.
var scenarioCollections = []scenarioCollection{
	{
		"meling",
		'M',
		"Meling's slides: from one server to Multi-Paxos",
		[]documentSection{
			{1, 2, "One server (SingleServer)"},
			{3, 4, "Two servers"},
			{5, 5, "Two servers diverge"},
			{6, 7, "A leader orders the commands"},
			{8, 11, "Sequence numbers"},
			{12, 15, "Retransmission (RetransAccept)"},
			{16, 21, "A server takes over"},
			{22, 25, "Waiting for an acknowledgment (WaitForLearn)"},
			{26, 26, "False suspicion"},
			{27, 28, "Partitions"},
			{29, 33, "A third server"},
			{34, 36, "Crash and partition"},
			{37, 39, "Explicit leader changes"},
			{40, 42, "Rounds, prepare and promise"},
			{43, 44, "What did the third server do?"},
			{45, 49, "Promises report accepted values"},
			{50, 50, "Tolerating f crashes"},
			{51, 54, "Five servers"},
			{55, 57, "Multi-Paxos, Paxos and its roles"},
			{58, 58, "Paxos is always safe"},
			{59, 59, "Summary"},
		},
	},
	{
		"karp",
		'K',
		"Karp's UCL lecture: Paxos for replicated state machines",
		[]documentSection{
			{1, 1, "Centralization"},
			{2, 3, "Replication and two-phase commit"},
			{4, 5, "Primary and backups"},
			{6, 10, "Two primaries"},
			{11, 12, "Majority"},
			{13, 14, "Views"},
			{15, 16, "One leader, no failures"},
			{17, 21, "The phases"},
			{22, 24, "How many leaders"},
			{25, 26, "More than one leader"},
			{27, 31, "Leader failures"},
			{32, 35, "Acceptor failures"},
			{36, 38, "What Paxos guarantees"},
			{39, 40, "Complete view changes"},
		},
	},
	{
		"lin",
		'L',
		"Lin's article: Paxos consensus for beginners",
		[]documentSection{
			{1, 1, "Why consensus is hard"},
			{2, 2, "Example 1"},
			{3, 3, "Example 2"},
			{4, 4, "Example 3"},
			{5, 6, "Example 4"},
			{7, 7, "Example 5"},
			{8, 8, "Example 6"},
			{9, 10, "Ways out of the livelock"},
			{11, 14, "Roles and majorities"},
			{15, 15, "A majority of replies"},
			{16, 16, "The network"},
			{17, 20, "Disks and rejections"},
			{21, 21, "Notifying the learners"},
			{22, 24, "Properties"},
		},
	},
	{
		"marshall",
		'T',
		"Marshall's slides on Paxos Made Simple",
		[]documentSection{
			{1, 2, "Two- and three-phase commit"},
			{3, 4, "Leader election and the three roles"},
			{5, 5, "Safety"},
			{6, 7, "The algorithm"},
			{8, 9, "Paxos examples"},
			{10, 11, "Progress"},
			{12, 12, "The algorithm, taken literally"},
		},
	},
	{
		"eth",
		'E',
		"ETH Zurich lecture notes: Fault-Tolerance & Paxos",
		[]documentSection{
			{1, 1, "Model 1.2"},
			{2, 2, "Algorithm 1.3 (Naive Client-Server)"},
			{3, 4, "Model 1.4"},
			{5, 8, "Algorithm 1.5"},
			{9, 9, "Model 1.6"},
			{10, 10, "Theorem 1.7"},
			{11, 11, "Definition 1.8"},
			{12, 13, "Algorithm 1.9"},
			{14, 19, "Algorithm 1.10 (Two-Phase Protocol)"},
			{20, 21, "Definition 1.11"},
			{22, 27, "Algorithm 1.12 (Naive Ticket Protocol)"},
			{28, 32, "Algorithm 1.13"},
			{33, 33, "Lemma 1.14"},
			{34, 34, "Theorem 1.15"},
			{35, 40, "Remarks"},
			{41, 41, "Algorithm 1.13 after a restart"},
			{42, 42, "Summary"},
		},
	},
	{
		"cross",
		'X',
		"Ideas shared by all five documents",
		[]documentSection{
			{1, 5, "The system model"},
			{6, 11, "Design choices"},
			{12, 13, "Logs and fault tolerance"},
			{14, 18, "Comparisons"},
			{19, 20, "Exhaustive search of Synod's replica"},
			{21, 21, "Saving a round trip"},
		},
	},
	{
		"pitfalls",
		'B',
		"Common implementation mistakes",
		[]documentSection{
			{1, 13, "Durability"},
			{14, 23, "Ballots and late messages"},
			{24, 32, "Replicated logs"},
			{33, 37, "Snapshots and sessions"},
			{38, 43, "Reads and leases"},
			{44, 49, "Membership changes"},
			{50, 55, "Quorums and partial network failures"},
			{56, 60, "Leader changes"},
			{61, 61, "Damaged disks"},
			{62, 62, "Old votes"},
		},
	},
}

// laterSection is the heading of the scenarios that follow the last section of their collection.
const laterSection = "Further scenarios"

// sectionOfScenario returns the description of the document that an id belongs to, and the heading
// of its section there.
func sectionOfScenario(id string) (source, heading string) {
	number := numberInID(id)
	for _, d := range scenarioCollections {
		if d.idPrefix != id[0] {
			continue
		}
		for _, p := range d.sections {
			if p.firstScenario <= number && number <= p.lastScenario {
				return d.description, p.heading
			}
		}
		return d.description, laterSection
	}
	return "", ""
}

func numberInID(id string) int {
	number, _ := strconv.Atoi(id[2:])
	return number
}
