package kv

// copyOnWriteOwner is a copy-on-write tag. Each piece of state, such as a tree node, records the
// owner that created it, and only a store with the same owner may modify the piece in place.
// Cloning a store changes its owner, so afterwards both stores must copy a piece before they modify
// it.
type copyOnWriteOwner struct {
	storeID    *byte  // its address is the identity of a store
	cloneCount uint64 // number of times that the store had been cloned
}

func newCopyOnWriteOwner() copyOnWriteOwner { return copyOnWriteOwner{storeID: new(byte)} }
