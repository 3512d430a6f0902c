package kv

func (s *Store) admitPut(p *Put) Code {
	// Match etcd's error precedence: a missing lease is reported before a missing key in a plain
	// put, but after it within a transaction.
	unknown := p.Lease != 0 && s.lease(p.Lease) == nil
	if unknown && len(s.outcomes) == 0 {
		return LeaseNotFound
	}
	grown := int64(len(p.Key) + len(p.Value))
	if p.IgnoreValue || p.IgnoreLease {
		old := s.keys.find(p.Key).at(s.revision)
		if old == nil {
			return KeyNotFound
		}
		if p.IgnoreValue {
			grown += int64(len(old.value()))
		}
	}
	if unknown {
		return LeaseNotFound
	}
	// Limits.Bytes applies only at feature level 0. At higher levels, each node checks its own
	// quota, and the store refuses puts only while the NoSpace alarm is active.
	if s.incoming += grown; s.level == 0 && s.incoming > s.limits.Bytes-s.bytes {
		return NoSpace
	}
	return OK
}

// runPut executes a put. It copies the key and the value.
func (s *Store) runPut(p *Put, out *Response) {
	c := s.keys.edit(s.owner, p.Key, s.revision+1)
	old, value := c.at(s.revision), p.Value
	if p.PrevKV && old != nil {
		out.KVs = append(out.KVs, old.keyValue())
	}
	if p.IgnoreValue {
		value = old.value()
	}
	v := newVersion(p.Key, value)
	v.create, v.count, v.lease = s.revision+1, 1, p.Lease
	if old != nil {
		v.create, v.count = old.create, old.count+1
	}
	if p.IgnoreLease {
		v.lease = old.lease
	}
	s.write(v, c)
}

// runDelete deletes a range of keys. It collects them first, because a tree must not be modified
// during an iteration.
func (s *Store) runDelete(d *Delete, out *Response) {
	s.matched = s.matched[:0]
	s.scan(&Range{Key: d.Key, End: d.End}, s.now(), func(v *version) bool {
		s.matched = append(s.matched, v)
		return true
	})
	if d.PrevKV {
		for _, v := range s.matched {
			out.KVs = append(out.KVs, v.keyValue())
		}
	}
	out.Count = s.removeMatched()
}

// removeMatched deletes the keys whose current versions are in s.matched, and returns their number.
func (s *Store) removeMatched() int64 {
	n := int64(len(s.matched))
	for _, v := range s.matched {
		gone := newVersion(v.key(), nil)
		gone.dead = true
		s.write(gone, s.keys.edit(s.owner, v.key(), s.revision+1))
	}
	clear(s.matched)
	s.matched = s.matched[:0]
	return n
}

// write gives v the revision that the current command is creating and the next index within that
// revision. It then makes v the newest version of its key.
func (s *Store) write(v *version, c *chain) {
	v.mod, v.sub = s.revision+1, int32(s.changed)
	s.changed++
	s.push(v, c)
}

// push makes v the newest version of its key. c holds the key's existing versions and must come
// from index.edit. It is nil for a new key.
func (s *Store) push(v *version, c *chain) {
	if c == nil {
		s.keys.insert(s.owner, chain{head: v})
	} else {
		if c.head.mod >= v.mod {
			// Check refuses transactions that write a key twice, and revisions only rise.
			panic("kv: a key was written twice in one revision")
		}
		if !c.head.dead {
			s.live--
		}
		if c.head.leased() {
			s.attached.Delete(c.head)
		}
		s.keys.push(c, v)
	}
	s.changes.Load(v)
	if !v.dead {
		s.live++
	}
	if v.leased() {
		s.attached.Set(v)
	}
	s.added(v)
}

// added updates the counters and the hash for a version that was added to the index.
func (s *Store) added(v *version) {
	s.versions++
	s.bytes += v.weight()
	s.sum += v.digest()
}
