package trace

// Entries describes a message about several slots of a log, whose record shows only the first. It
// is kept beside the trace for the message's label, because shared links contain the trace's hash.
type Entries struct {
	Names    []string // the entries that the message carries, if any
	LastSlot int64    // the last slot that it is about; 0 for a promise

	// A promise may report chosen slots instead of votes, with or without their entries.
	Chosen       bool  // Names are chosen
	ChosenPrefix int64 // the last slot of a chosen prefix that the candidate lacks, or 0
}
