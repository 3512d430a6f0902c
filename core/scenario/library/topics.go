package library

import "strings"

// teachingTopics lists the topics in teaching order, each with the ids of its scenarios in the
// order in which to study them. Every scenario appears exactly once. The topic is not a line of the
// scenario's text, because older releases must be able to parse that text.
var teachingTopics = []struct{ title, ids string }{
	{
		"State machine replication",
		`
		M-01 M-02 K-01 M-03 M-04 M-05 E-10 K-03 E-11 M-06 K-04 E-12 E-13 E-08 X-15`,
	},
	{
		"Unreliable networks and retries",
		`
		E-01 E-02 E-03 E-04 E-05 E-06 E-07 X-01 E-09 M-07 M-08 M-09 M-10 M-11 M-12 M-13 M-14
		M-15 M-25`,
	},
	{
		"Two-phase commit and locks",
		`
		K-02 T-01 T-02 E-18 E-14 E-15 E-16 E-17 X-17`,
	},
	{
		"Failover and split brain",
		`
		M-16 M-17 M-18 M-19 M-20 M-21 K-05 M-22 M-23 M-24 K-06 M-26 K-07 K-08 L-01 M-27 K-09
		K-10 M-28`,
	},
	{
		"Majorities and quorums",
		`
		M-29 M-30 M-31 M-32 M-33 K-11 K-12 E-19 L-11 M-50 X-13 K-37 E-36 L-12 X-10 L-15 B-50
		B-17`,
	},
	{
		"Building up to Paxos",
		`
		L-02 L-03 L-05 L-06 L-07 E-20 E-21 E-22 E-23 E-24 E-25 E-27 M-34 M-35 M-36 M-37 M-38
		M-39 M-41 M-42 M-43 M-44 M-45 M-46 M-47 M-48 M-59 E-42`,
	},
	{
		"Single-decree Paxos",
		`
		T-08 K-15 E-28 K-22 X-11 M-40 K-17 X-06 E-30 K-18 T-06 M-49 K-19 K-20 T-07 X-14`,
	},
	{
		"Roles and learners",
		`
		E-37 M-57 L-13 L-14 E-38 L-21 X-09 M-51 M-54 M-52 M-53 E-35 B-20 B-25`,
	},
	{
		"Why Paxos is safe",
		`
		T-05 B-63 K-25 K-26 T-09 L-04 E-26 E-33 K-24 K-27 K-29 K-30 K-31 K-32 E-34 E-29 X-03
		L-16 X-26 X-27 X-05 T-04 B-14 T-12 B-16 B-18 B-19`,
	},
	{
		"Liveness and leader election",
		`
		L-22 X-16 K-36 K-21 K-28 L-18 E-31 X-07 L-08 T-10 B-53 E-32 L-09 K-23 X-08 L-10 T-11
		T-03 B-23 B-51 B-52 B-54`,
	},
	{
		"Disks and restarts",
		`
		X-04 L-19 L-23 K-33 K-34 B-04 B-03 K-35 B-02 B-06 B-01 B-30 B-10 B-13 L-20 L-17 B-15
		E-41 B-21 B-12 B-07 B-61 B-08 B-11`,
	},
	{
		"Multi-Paxos and snapshots",
		`
		M-56 E-39 M-55 L-24 X-18 M-58 X-19 X-22 X-24 B-26 X-25 B-29 B-28 B-24 B-56 B-59 B-32 B-55
		X-12 E-40 B-05 B-33 B-34 B-37`,
	},
	{
		"Clients, reads and leases",
		`
		X-02 B-22 B-62 B-31 B-27 B-35 B-36 B-38 B-39 X-23 B-42 B-40 B-41 B-43 X-21`,
	},
	{
		"Membership changes",
		`
		K-13 K-14 K-16 K-38 K-39 K-40 B-44 B-45 B-49 B-47 B-46 B-48 B-57 B-58 B-60 X-20`,
	},
}

// topicOfScenario returns the topic of a scenario and its position in teaching order, counted from
// 1 across all topics.
func topicOfScenario(id string) (title string, rank int) {
	for _, t := range teachingTopics {
		for listed := range strings.FieldsSeq(t.ids) {
			rank++
			if listed == id {
				return t.title, rank
			}
		}
	}
	return "", 0
}
