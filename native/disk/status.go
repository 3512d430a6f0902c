package disk

// Status describes a log's state, for display and for metrics.
type Status struct {
	Dir     string
	Mode    string // how writes are made durable and, if they are not direct, why
	Direct  bool   // writes use O_DIRECT|O_DSYNC
	Created bool   // Open created the log instead of finding an existing one
	Files   int    // number of segments
	First   uint64 // LSN of the oldest record that is kept
	Durable uint64 // LSN of the newest durable record
	Next    uint64 // LSN of the next record to be appended
	Cut     Cut    // the torn tail that Replay cut off, if any
	Stats   Stats
	Err     error // why the log is unusable, or nil
	// LostEnd is not nil if the replay found the end of the newest segment missing or unreadable.
	// The log may then have had later records, unless its summary is up to date.
	LostEnd error
}

// Stats counts the log's activity since Open.
type Stats struct {
	Records  uint64 // records appended
	Writes   uint64 // batches written, each with one write call and one sync
	Bytes    uint64 // bytes written for those batches, in whole blocks
	Segments uint64 // segments started
}

// Cut describes a torn tail that Replay cut off: part of a batch that Sync never acknowledged. The
// zero value means that there was none.
type Cut struct {
	File   string
	Offset int64 // offset of the first incomplete record
	Bytes  int64 // distance from Offset to the end of the last intact record after it, or 0
}

// Status returns the state of the log. Any goroutine may call it.
func (l *Log) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	os, _ := l.osDirectory()
	return Status{
		Dir:     l.dir,
		Mode:    l.syncMode,
		Direct:  os != nil && os.directIO,
		Created: l.newlyCreated,
		Files:   len(l.segments),
		First:   l.segments[0].firstLSN,
		Durable: l.durableLSN,
		Next:    l.nextLSN,
		Cut:     l.tornTail,
		Stats:   l.stats,
		Err:     l.fatalErr,
		LostEnd: l.lostTailErr,
	}
}

// ID returns the directory's identity, which was generated when the log was created.
func (l *Log) ID() ID { return l.id }

// Header returns the header record of the oldest segment, which holds the state that Replay starts
// from. It may be called before Replay. The caller must not modify the result, which is nil if the
// header is damaged.
func (l *Log) Header() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.segments[0].headerRecord
}
