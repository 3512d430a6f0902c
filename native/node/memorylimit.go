package node

// MemoryLimit returns Config.MemoryBytes, so that a server can fit its own buffers within it.
func (n *Node) MemoryLimit() int64 { return n.cfg.MemoryBytes }
