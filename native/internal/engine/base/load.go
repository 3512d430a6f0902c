package base

// A Load lets a server in this module use a node's memory limit and its record of refusals. The
// node embeds a LoadHandle, which has no exported fields or methods and so adds nothing to the
// public API.
type Load struct {
	Config   *Config
	Counters *Counters
}

// A LoadHandle holds a Load.
type LoadHandle struct{ load Load }

// Handle returns a LoadHandle for l.
func (l Load) Handle() LoadHandle { return LoadHandle{l} }

func (h LoadHandle) nodeLoad() Load { return h.load }

// LoadOf returns the Load of a value that embeds a LoadHandle.
func LoadOf(node interface{ nodeLoad() Load }) Load { return node.nodeLoad() }
