package keychanges

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
)

// A trial is a random history with a mistake, and the runs that try to undo it.
type trial struct {
	*world
	t       *testing.T
	seed    uint64
	options Options
	reached map[string]int // how often all trials together reached each case
}

func TestRevertAgreesWithAModelOfTheWholeHistory(t *testing.T) {
	checkSeeds(t, 4000)
}

func TestRevertAgreesWithTheModelOnManySeeds(t *testing.T) {
	testenv.Soak(t)
	checkSeeds(t, 50_000)
}

func checkSeeds(t *testing.T, seeds uint64) {
	reached := map[string]int{}
	for seed := range seeds {
		(&trial{world: newWorld(seed), t: t, seed: seed, reached: reached}).run()
	}
	cases := []string{"race", "undo", "stale", "gap during a run", "second run", "interrupted",
		"unknown, compacted at the mistake"}
	for s := range TooLarge {
		cases = append(cases, headings[s])
	}
	for _, name := range cases {
		require.Greater(t, reached[name], 5, name)
	}
}

func (r *trial) check(ok bool, format string, args ...any) {
	if !ok {
		r.t.Helper()
		r.t.Fatalf("seed %d: %s\n%+v\n%s", r.seed, fmt.Sprintf(format, args...), r.options,
			strings.Join(r.log, "\n"))
	}
}

func (r *trial) makeHistory() {
	steps, backupAt := 0, r.IntN(30)
	act := func(by actor, times int) {
		for range times {
			r.act(by)
			steps++
			if steps == backupAt {
				r.logf("backup")
				r.options.Backup, r.options.BackupCluster = r.store.Clone(), testCluster
			}
		}
	}
	act(byClient, 14)
	var spans []span
	for len(spans) == 0 || r.oneIn(3) {
		before := r.revision()
		act(byMistake, 1)
		if r.revision() > before {
			spans = append(spans, span{before + 1, r.revision()})
		}
		act(byClient, r.IntN(3)/2)
	}
	act(byClient, r.IntN(6))
	r.options.Prefix, r.options.Mistake = testPrefix, union(spans)
	if r.oneIn(8) {
		r.options.Prefix = ""
	}
	if first := r.options.Mistake.bounds().first; r.oneIn(2) {
		r.compact(first - 1 + r.Int64N(r.revision()-first+2))
	}
	mistake, compacted := r.options.Mistake.bounds(), r.store.Stats().CompactRevision
	if b := r.options.Backup; b != nil && r.oneIn(4) && b.Stats().Revision < mistake.first &&
		compacted >= mistake.last && compacted > b.Stats().Revision+1 {
		r.options.Mistake = nil
		if compacted == mistake.last && r.reached != nil {
			r.reached["unknown, compacted at the mistake"]++
		}
	}
	r.options.Overwrite, r.options.IncludeUncertain = r.oneIn(6), r.oneIn(4)
}

func (r *trial) run() {
	r.makeHistory()
	if r.oneIn(3) {
		r.maxOps = 1 + r.IntN(3)
	}
	if r.oneIn(6) {
		r.forbidden = string(r.randomKey())
	}
	r.busy, r.faulty, r.compacting = r.oneIn(2), r.oneIn(2), r.oneIn(6)
	var p *Plan
	start := r.revision()
	for finished := false; !finished; {
		start = r.revision()
		p, finished = r.revert(r.oneIn(3))
		if p == nil {
			return
		}
	}
	r.checkResult(p)
	wasBusy, hadFaults := r.busy, r.faulty
	r.busy, r.faulty, r.compacting = false, false, false
	if r.oneIn(2) && r.store.Stats().CompactRevision <= start {
		r.checkUndo(p, start, hadFaults)
		return
	}
	// A second run has nothing to do, and its earlier work is no conflict.
	if !wasBusy && r.options.Backup != nil && r.oneIn(2) {
		r.compact(r.revision())
	}
	end := r.revision()
	again, _ := r.revert(false)
	if again == nil {
		return
	}
	r.checkResult(again)
	if wasBusy || p.usedBackup != again.usedBackup || again.gap != p.gap {
		return
	}
	r.reached["second run"]++
	r.check(r.revision() == end, "the second run wrote")
	for key, e := range p.entries {
		if p.status(e) == Reverted {
			r.check(again.status(again.entries[key]) == Unchanged, "%q is not recognized", key)
		}
	}
}

// revert runs the command once, and checks its writes. The plan is nil if it could not be made.
func (r *trial) revert(interrupt bool) (p *Plan, finished bool) {
	r.logf("run")
	start := r.revision()
	p, err := NewPlan(r.t.Context(), r.world, r.options)
	if err != nil {
		r.check((r.compacting && errors.Is(err, errReadCompacted)) || (r.options.Backup == nil &&
			r.store.Stats().CompactRevision >= r.options.Mistake.bounds().first), "%v", err)
		return nil, false
	}
	planned, gap := p.seen, p.gap
	r.countStatuses(p)
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	err = p.Apply(ctx, func(float64) {
		if interrupt && r.oneIn(2) {
			cancel()
		}
	})
	r.check(err == nil || errors.Is(err, context.Canceled), "%v", err)
	r.check(p.InDoubt() || !slices.ContainsFunc(r.delayed, p.conditionsHold),
		"no warning about a write that may still take effect")
	r.delayed = nil
	r.countStatuses(p)
	if err != nil {
		r.reached["interrupted"]++
	}
	if p.gap != gap {
		r.reached["gap during a run"]++
	}
	for key, versions := range r.versions {
		for i, v := range versions {
			if v.by == byRevert && v.revision > start {
				r.checkWrite(p, key, i, planned, p.gap != gap)
			}
		}
	}
	return p, err == nil
}

func (r *trial) countStatuses(p *Plan) {
	for s, n := range p.Counts() {
		r.reached[headings[s]] += n
	}
}

// history returns a key's version before the mistake, and the last revision before until at which
// another client then left it different from that. hit is false if the mistake did not write it.
func (r *trial) history(key string, until int64) (old version, writtenAt int64, hit bool) {
	for _, v := range r.versions[key] {
		switch {
		case v.revision >= until:
		case v.by == byMistake:
			hit = true
		case !hit:
			old = v
		case v.by == byClient && !sameContent(v.pair, old.pair):
			writtenAt = v.revision
		}
	}
	return old, writtenAt, hit
}

// checkWrite checks that a write of the revert was right.
func (r *trial) checkWrite(p *Plan, key string, i int, planned int64, gapDuringRun bool) {
	versions, e := r.versions[key], p.entries[key]
	v, replaced := versions[i], versions[i-1]
	r.check(strings.HasPrefix(key, p.Prefix), "%q is outside the prefix", key)
	if replaced.by == byRevert && v.pair == nil && p.status(e) == WrittenSince {
		r.reached["race"]++
		return
	}
	// No flag may lose a write that the operator has not seen in the preview.
	r.check(replaced.pair == nil || replaced.by != byClient ||
		(p.Overwrite && replaced.revision <= planned), "the write of %q was lost", key)

	old, writtenAt, hit := r.history(key, v.revision)
	guessed := p.IncludeUncertain && e.uncertain
	if p.backupIsOlder() && (!sameContent(v.pair, old.pair) || !hit) { // the preview warns of this
		r.reached["stale"]++
		old = r.at(key, p.Backup.Stats().Revision)
		if guessed && old.pair == nil && v.pair != nil { // only the visible part is undone
			old = r.at(key, e.oldUntil-1)
		}
	}
	r.check(sameContent(v.pair, old.pair), "%q got the wrong value at %d", key, v.revision)
	r.check(v.grant == old.grant, "%q got a lease that had ended", key)
	if guessed {
		return
	}
	r.check(hit, "the mistake did not write %q", key)
	if writtenAt == 0 || (p.Overwrite && writtenAt <= planned) {
		return
	}
	// Only a race may lead here. It must be corrected, unless a compaction hid it.
	r.check(replaced.pair == nil && writtenAt > planned, "%q was written since", key)
	r.check(i+1 < len(versions) || gapDuringRun, "%q stayed after a race", key)
}

// checkResult checks that each key of the mistake is either as before, or reported with a true
// reason.
func (r *trial) checkResult(p *Plan) {
	r.check(p.Counts().Pending() == 0, "keys are left")
	exact := p.gap == span{}
	for _, key := range testKeys {
		old, writtenAt, hit := r.history(key, p.seen+1)
		now, e := r.at(key, p.seen), p.entries[key]
		if !hit || !strings.HasPrefix(key, p.Prefix) {
			r.check(e == nil || !exact, "%q is in the plan", key)
			continue
		}
		if e == nil { // only a key that the backup lacks can go unnoticed
			r.check(!exact && pairIn(p.Backup, []byte(key)) == nil, "%q is missing", key)
			continue
		}
		ok := !exact
		switch status := p.status(e); {
		case status == WrittenSince && !exact && now.pair == nil: // never blame the mistake itself
			since := cmp.Or(p.Mistake.bounds().first, old.revision)
			ok = slices.ContainsFunc(r.versions[key],
				func(v version) bool { return v.by != byMistake && v.revision > since })
		case !exact:
		case status == Reverted:
			ok = sameContent(now.pair, old.pair) || now.by == byClient
		case status == Unchanged:
			ok = sameContent(now.pair, old.pair) && (writtenAt == 0 || p.Overwrite)
		case status == WrittenSince:
			ok = writtenAt != 0
		case status == LeaseEnded:
			ok = !slices.Contains(r.leases, old.pair.Lease) || old.grant != r.grants[old.pair.Lease]
		case status == LeaseUnproven:
			ok = old.pair.Lease == 7
		case status == Denied:
			ok = key == r.forbidden
		}
		r.check(ok, "%q is reported as: %s", key, headings[p.status(e)])
	}
}

// checkUndo reverts the revisions of a run that began after start.
func (r *trial) checkUndo(p *Plan, start int64, hadFaults bool) {
	if len(p.Undo()) == 0 {
		return
	}
	r.reached["undo"]++
	r.logf("undo %v", p.Undo())
	end := r.revision()
	undo, err := NewPlan(r.t.Context(), r.world, Options{Prefix: p.Prefix, Mistake: p.Undo()})
	r.check(err == nil && undo.Apply(r.t.Context(), func(float64) {}) == nil, "%v", err)
	for key, versions := range r.versions {
		want := r.at(key, end)
		// The documented exception: a client made exactly the deletion whose outcome was unknown.
		if hadFaults && want.by == byClient && want.pair == nil && p.own[want.revision] != 0 {
			continue
		}
		if want.by == byRevert && want.revision > start {
			i := slices.IndexFunc(versions,
				func(v version) bool { return v.by == byRevert && v.revision > start })
			want = versions[i-1]
			r.check(undo.entries[key] != nil, "the undo lacks %q", key)
			if s := undo.status(undo.entries[key]); s == LeaseEnded || s == LeaseUnproven ||
				(s == WrittenSince && slices.ContainsFunc(versions[i:],
					func(v version) bool { return v.by == byClient })) {
				continue
			}
		}
		r.check(sameContent(r.at(key, r.revision()).pair, want.pair), "%q is not undone", key)
	}
}

func TestBackupOfAnotherClusterIsRefused(t *testing.T) {
	contradicted := 0
	for seed := range uint64(1000) {
		r := &trial{world: newWorld(seed), t: t, seed: seed}
		r.makeHistory()
		if r.options.Backup == nil {
			continue
		}
		r.execute(byClient, r.randomPut([]byte("/later")))
		r.compact(r.revision())
		// The other cluster has the same keys at the same revisions, and some of the same values.
		other := kv.NewBuilder(kv.Limits{})
		for at, e := range r.options.Backup.History() {
			if pair := *e.KV; !e.Delete {
				pair.Lease = 0
				if r.oneIn(2) {
					pair.Value = []byte("other")
				}
				e.KV = &pair
			}
			require.Equal(t, kv.OK, other.Change(at, e))
		}
		r.options.Backup, _ = other.Store(0)
		r.options.BackupCluster = 2 * uint64(r.IntN(2)) // unknown, or another one
		_, err := NewPlan(t.Context(), r.world, r.options)
		_, listErr := List(t.Context(), r.world, r.options, false)
		r.options.TrustBackup = true
		_, trustedErr := NewPlan(t.Context(), r.world, r.options)
		want := ErrUntrustedBackup
		if trustedErr != nil { // no flag overrides a contradiction
			want = ErrForeignBackup
			contradicted++
			r.check(errors.Is(trustedErr, want), "%v", trustedErr)
		}
		r.check(errors.Is(err, want) && errors.Is(listErr, want), "accepted: %v, %v", err, listErr)
	}
	require.Greater(t, contradicted, 100)
	require.Less(t, contradicted, 700)
}

func TestRevertIsRefusedExactlyIfItWouldReachTheQuota(t *testing.T) {
	foreseen := 0
	for seed := range uint64(1000) {
		r := &trial{world: newWorld(seed), t: t, seed: seed}
		twin := &trial{world: newWorld(seed), t: t, seed: seed}
		r.makeHistory()
		twin.makeHistory()
		p, err := NewPlan(t.Context(), r.world, r.options)
		if err != nil {
			continue
		}
		applied, err := NewPlan(t.Context(), twin.world, twin.options)
		require.NoError(t, err)
		require.NoError(t, applied.Apply(t.Context(), func(float64) {}))
		after := node.QuotaNeeded(twin.store.Stats())
		r.quota = after + 1
		r.check(p.CheckSpace(t.Context(), Space{}) == nil, "refused")

		counts := p.Counts()
		puts := counts[ToRecreate]+counts[ToChangeBack] > 0
		err = p.CheckSpace(t.Context(), Space{Quota: after})
		r.check(errors.Is(err, ErrNoSpace) == puts, "at another voter's quota: %v", err)
		r.quota = after
		err = p.CheckSpace(t.Context(), Space{})
		r.check(errors.Is(err, ErrNoSpace) == puts, "at the node's own quota: %v", err)
		if puts {
			foreseen++
		}
	}
	require.Greater(t, foreseen, 100)
}

func TestOlderBackupClaimsNothingAboutTheStateBeforeTheMistake(t *testing.T) {
	for seed := range uint64(1000) {
		r := &trial{world: newWorld(seed), t: t, seed: seed}
		r.makeHistory()
		p, err := NewPlan(t.Context(), r.world, r.options)
		if err != nil || !p.backupIsOlder() {
			continue
		}
		var text strings.Builder
		p.PrintPreview(&text, true)
		r.check(!strings.Contains(text.String(), headings[Unchanged]), "%s", &text)
		r.check(len(p.sorted) > 0 || p.Err() != nil, "finding nothing counts as a success")
	}
}
