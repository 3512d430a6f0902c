package kv

func (s *Store) admitPut(p *Put) Code {
	// Match etcd's error precedence: a missing lease is reported before a missing key in a plain
	// put, but after it within a transaction.
	unknown := p.Lease != 0 && s.lease(p.Lease) == nil
	if unknown && len(s.compareResults) == 0 {
		return LeaseNotFound
	}
	grown := int64(len(p.Key) + len(p.Value))
	if p.IgnoreValue || p.IgnoreLease {
		old := s.keys.find(p.Key).atRevision(s.revision)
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
	if s.incomingBytes += grown; s.level == 0 && s.incomingBytes > s.limits.Bytes-s.bytes {
		return NoSpace
	}
	return OK
}

// runPut executes a put. It copies the key and the value.
func (s *Store) runPut(p *Put, out *Response) {
	c := s.keys.findMutable(s.owner, p.Key, s.revision+1)
	old, value := c.atRevision(s.revision), p.Value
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
	s.toDelete = s.toDelete[:0]
	s.scan(&Range{Key: d.Key, End: d.End}, s.visibleRevision(), func(v *version) bool {
		s.toDelete = append(s.toDelete, v)
		return true
	})
	if d.PrevKV {
		for _, v := range s.toDelete {
			out.KVs = append(out.KVs, v.keyValue())
		}
	}
	out.Count = s.removeMatched()
}

// removeMatched deletes the keys whose current versions are in s.toDelete, and returns their
// number.
func (s *Store) removeMatched() int64 {
	n := int64(len(s.toDelete))
	for _, v := range s.toDelete {
		gone := newVersion(v.key(), nil)
		gone.tombstone = true
		s.write(gone, s.keys.findMutable(s.owner, v.key(), s.revision+1))
	}
	clear(s.toDelete)
	s.toDelete = s.toDelete[:0]
	return n
}

// write gives v the revision that the current command is creating and the next index within that
// revision. It then makes v the newest version of its key.
func (s *Store) write(v *version, c *versionChain) {
	v.mod, v.sub = s.revision+1, int32(s.writeCount)
	s.writeCount++
	s.pushVersion(v, c)
}

// pushVersion makes v the newest version of its key. c holds the key's existing versions and must
// come from index.findMutable. It is nil for a new key.
func (s *Store) pushVersion(v *version, c *versionChain) {
	if c == nil {
		s.keys.insert(s.owner, versionChain{head: v})
	} else {
		if c.head.mod >= v.mod {
			// Check refuses transactions that write a key twice, and revisions only rise.
			panic("kv: a key was written twice in one revision")
		}
		if !c.head.tombstone {
			s.liveKeys--
		}
		if c.head.leased() {
			s.leasedKeys.Delete(c.head)
		}
		s.keys.push(c, v)
	}
	s.changes.Load(v)
	if !v.tombstone {
		s.liveKeys++
	}
	if v.leased() {
		s.leasedKeys.Set(v)
	}
	s.noteAdded(v)
}

// noteAdded updates the counters and the hash for a version that was added to the index.
func (s *Store) noteAdded(v *version) {
	s.versions++
	s.bytes += v.size()
	s.digestSum += v.digest()
}
