package kv

import "bytes"

// KeyStats calls visit for each key with a prefix, in order, until visit returns false. It includes
// deleted keys that still take space. live counts the key's current value, and history its other
// versions, including compacted ones that are not freed yet. Only Keys, Versions and Bytes are set,
// and over all keys they add up to those of [Store.Stats].
//
// visit may keep key, but must modify neither it nor the store.
func (s *Store) KeyStats(prefix []byte, visit func(key []byte, live, history Stats) bool) {
	s.keys.ascend(prefix, func(c *versionChain) bool {
		live := Stats{Keys: 1, Versions: 1, Bytes: c.head.size()}
		history := Stats{}
		if c.head.tombstone {
			live = Stats{}
			history = Stats{Versions: 1, Bytes: c.head.size()}
		}
		for _, v := range c.older {
			history.Versions++
			history.Bytes += v.size()
		}
		return bytes.HasPrefix(c.head.key(), prefix) && visit(c.head.key(), live, history)
	})
}
