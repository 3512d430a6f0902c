package syntax

// Limits on the size of one text.
const (
	MaxTextBytes = 64 << 10
	MaxNodes     = 64
	MaxLines     = 10_000
	MaxRuns      = 10_000
)

const (
	maxNestedLoops           = 16      // `each` lines that apply to one run
	maxTotalListItems        = 100_000 // words that lists expand to, per run and per file
	maxLoopValueWords        = 200_000 // words in the variable bindings of all runs of a file
	maxLineBytes             = 64 << 10
	maxExpandedScenarioBytes = 1 << 20 // the size of one run's lines after substitution
	maxValidatedLines        = 500_000 // lines that Parse validates; Expand validates the rest
	maxKeptErrors            = 1_000
)
