package kv

func (s *Store) checkPutPreconditions(p *Put) Code {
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
	s.pendingPutBytes += grown
	if s.featureLevel == 0 && s.pendingPutBytes > s.limits.Bytes-s.keyValueBytes {
		return NoSpace
	}
	return OK
}

// runPut executes a put. It copies the key and the value.
func (s *Store) runPut(p *Put, out *Response) {
	c := s.keys.findChainCopyOnWrite(s.cowOwner, p.Key, s.revision+1)
	old := c.atRevision(s.revision)
	value := p.Value
	if p.PrevKV && old != nil {
		out.KVs = append(out.KVs, old.keyValue())
	}
	if p.IgnoreValue {
		value = old.value()
	}
	v := newKeyVersion(p.Key, value)
	v.createRevision = s.revision + 1
	v.putCount = 1
	v.lease = p.Lease
	if old != nil {
		v.createRevision = old.createRevision
		v.putCount = old.putCount + 1
	}
	if p.IgnoreLease {
		v.lease = old.lease
	}
	s.writeVersion(v, c)
}

// runDelete deletes a range of keys.
func (s *Store) runDelete(d *Delete, out *Response) {
	q := Range{Key: d.Key, End: d.End}
	if d.PrevKV {
		s.runRange(&q, out)
	}
	out.Count = 0
	for more := true; more; {
		var batch deleteBatch
		s.scanRange(&q, endOfRevision(s.visibleRevision()), batch.add)
		more = s.deleteKeys(&batch, out)
		if more {
			q.Key = batch.versions[batch.len-1].key()
		}
	}
}

// A deleteBatch holds the current versions of some keys to delete. A tree must not be modified
// during an iteration, and a list of all keys of a large range would take too much memory.
type deleteBatch struct {
	versions [32]*keyVersion
	len      int
}

// add adds v, and reports whether there is room for more.
func (b *deleteBatch) add(v *keyVersion) bool {
	b.versions[b.len] = v
	b.len++
	return b.len < len(b.versions)
}

// deleteKeys deletes the keys of a batch, and adds their number to out.Count. It reports whether
// the batch was full, in which case there may be more keys to delete.
func (s *Store) deleteKeys(b *deleteBatch, out *Response) bool {
	for _, v := range b.versions[:b.len] {
		gone := newKeyVersion(v.key(), nil)
		gone.tombstone = true
		s.writeVersion(gone, s.keys.findChainCopyOnWrite(s.cowOwner, v.key(), s.revision+1))
	}
	out.Count += int64(b.len)
	return b.len == len(b.versions)
}

// writeVersion gives v the revision that the current command is creating and the next index within
// that revision. It then makes v the newest version of its key.
func (s *Store) writeVersion(v *keyVersion, c *versionChain) {
	v.modRevision = s.revision + 1
	v.subRevision = int32(s.nextSubRevision)
	s.nextSubRevision++
	s.pushVersion(v, c)
}

// pushVersion makes v the newest version of its key. c holds the key's existing versions and must
// come from keyIndex.findChainCopyOnWrite. It is nil for a new key.
func (s *Store) pushVersion(v *keyVersion, c *versionChain) {
	if c == nil {
		s.keys.insert(s.cowOwner, versionChain{head: v})
	} else {
		if c.head.modRevision >= v.modRevision {
			// Check refuses transactions that write a key twice, and revisions only rise.
			panic("kv: a key was written twice in one revision")
		}
		if !c.head.tombstone {
			s.liveKeys--
		}
		if c.head.hasLease() {
			s.leasedKeys.Delete(c.head)
		}
		s.keys.pushVersion(c, v)
	}
	s.changeLog.Load(v)
	if !v.tombstone {
		s.liveKeys++
	}
	if v.hasLease() {
		s.leasedKeys.Set(v)
	}
	s.accountForNewVersion(v)
}

// accountForNewVersion updates the counters and the hash for a version that was added to the index.
func (s *Store) accountForNewVersion(v *keyVersion) {
	s.numVersions++
	s.keyValueBytes += v.size()
	s.contentDigest += v.digest()
	if v.valueBytes >= largeValueBytes {
		s.largeValues = s.largeValues.with(v.key())
	}
}
