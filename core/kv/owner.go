package kv

// owner says who may write a part of the state in place: the store that made it, until that store
// is cloned. Anyone else copies it first.
type owner struct {
	store  *byte  // its address is the identity of a store
	clones uint64 // how often that store had been cloned
}

func newOwner() owner { return owner{store: new(byte)} }
