package storage

// These are the small files that SideFiles keeps up to date. core/docs/formats.md links to their
// formats. Earlier releases need them as separate files, so they cannot be merged.
const (
	// AddressesFile holds the addresses of the cluster's members. With it, a node can find the
	// members and list them to clients even if they are down when it starts.
	AddressesFile = "ADDRESSES"
	// AlarmFile holds the slots throughout which this node's NOSPACE alarm was one that it had
	// raised for its quota. The log shows that too, but a snapshot does not.
	AlarmFile = "ALARM"
	// HistoryFile holds the ages of revisions, oldest first.
	HistoryFile = "HISTORY"
	// IncompleteFile marks a data directory that has never held the complete state of its cluster.
	// Such a node must not serve local reads, because it could wrongly report a key as missing.
	// Older versions do not write this file.
	IncompleteFile = "INCOMPLETE"
	// ProbationFile marks the only founder of a new cluster, which stops serving if it meets a
	// rival. It holds the number of minutes for which the node has served.
	ProbationFile = "PROBATION"
	// QuotaFile marks a data directory whose quota counts the overhead of keys and versions.
	QuotaFile = "QUOTA"
	// RemovalsFile holds the removals of members that are not in the replicated state yet.
	RemovalsFile = "REMOVALS"
	// RestoredFile is an empty file that marks a restored directory of the key-value store, until
	// its new cluster has reached its initial feature level.
	RestoredFile = "RESTORED"
	// ResultsFile holds a digest of the results that a user's machine has computed.
	ResultsFile = "RESULTS"
	// RivalFile holds the Rival that has stopped the node. It counts only together with
	// ProbationFile, so removing that one file ends the stop for good.
	RivalFile = "RIVAL"
	// TermFile holds the ballot round of a leader that this node has followed without making a
	// promise to it. The log has no record of such a round.
	TermFile = "TERM"
	// VerdictFile exists while a node's state is known to differ from the majority's.
	VerdictFile = "DIVERGED"
	// WritersFile lists the processes that wrote a disk's log. Peers use the list to detect a disk
	// that has lost records. If the file itself is lost, they admit the disk without that check.
	WritersFile = "WRITERS"
)

// Each of these small files is one step of a snapshot or a restore, and must reach the disk in
// order with the other steps. If its write fails, so does that operation, which is repeated as a
// whole.
const (
	// OriginFile holds an origin while the first snapshot is the only one.
	OriginFile = "ORIGIN"
	// OverwritingFile is an empty file that exists while the data of a machine on disk is being
	// replaced with a snapshot.
	OverwritingFile = "OVERWRITING"
	// RestoringFile marks a restored directory of package rsm until a node first opens it. It is
	// empty, unless a recovery has copied all of a survivor and stored its plan there.
	RestoringFile = "RESTORING"
)
