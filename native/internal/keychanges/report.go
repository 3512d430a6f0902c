package keychanges

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// headings introduce the keys with each status.
var headings = [statusCount]string{
	ToRecreate:    "To recreate",
	ToChangeBack:  "To change back",
	ToDelete:      "To delete, because the mistake created them",
	Reverted:      "Reverted",
	Unchanged:     "Already as before the mistake",
	WrittenSince:  "Skipped, because they have been written since (--overwrite includes them)",
	Uncertain:     "Skipped, because it is uncertain whether they should be reverted (--include-uncertain includes them)",
	LeaseEnded:    "Skipped, because their lease has ended",
	LeaseUnproven: "Skipped, because their lease may have ended and been granted again",
	NoOldValue:    "Skipped, because they are newer than the backup and have no old value",
	Denied:        "Skipped, because the user may not write them",
	TooLarge:      "Skipped, because they exceed the node's --max-request-bytes",
}

// unfinishedHeadings replace the headings of the keys that a run has left pending.
var unfinishedHeadings = [...]string{
	ToRecreate:   "Not yet recreated",
	ToChangeBack: "Not yet changed back",
	ToDelete:     "Not yet deleted",
}

// reasons are the short forms of the headings of skipped keys.
var reasons = [statusCount]string{
	WrittenSince:  "written since",
	Uncertain:     "uncertain",
	LeaseEnded:    "lease ended",
	LeaseUnproven: "lease may have ended",
	NoOldValue:    "newer than the backup",
	Denied:        "permission denied",
	TooLarge:      "too large",
}

// examples is the number of keys that a shortened list shows.
const examples = 10

func describePrefix(prefix string) string {
	if prefix == "" {
		return "ALL keys"
	}
	return "the keys under " + strconv.Quote(prefix)
}

// excerpt quotes the start of a key or value, so that no byte can control the terminal.
func excerpt(text []byte) string {
	const maxRunes = 48
	if utf8.RuneCount(text[:min(len(text), utf8.UTFMax*maxRunes+1)]) <= maxRunes {
		return fmt.Sprintf("%q", text)
	}
	return fmt.Sprintf("%.*q... (%d bytes)", maxRunes, text[:min(len(text), utf8.UTFMax*maxRunes)],
		len(text))
}

// PrintPreview writes what Apply would do. Unless complete is set, it shortens the lists of keys.
func (p *Plan) PrintPreview(out io.Writer, complete bool) {
	mistake := "revisions " + p.Mistake.String()
	switch n := len(p.Mistake); {
	case n == 0:
		mistake = "an unknown revision"
	case n == 1:
		mistake = p.Mistake[0].describe()
	case n > examples:
		mistake = "a selection of " + p.Mistake.bounds().describe()
	}
	fmt.Fprintf(out, "Undoing what %s did to %s.\n", mistake, describePrefix(p.Prefix))

	switch {
	case p.usedBackup:
		fmt.Fprintf(out, "The old values come from the backup, which is at revision %d.\n",
			p.Backup.Stats().Revision)
	case p.Backup != nil:
		fmt.Fprintln(out, "The backup is not needed, because the cluster has the history.")
	}
	if len(p.Mistake) == 0 {
		fmt.Fprintln(out,
			"This assumes that the mistake came after the backup. If it did not, use an earlier backup.")
	} else if p.backupIsOlder() {
		fmt.Fprintln(out, "The backup is from before the mistake.")
	}

	if p.backupIsOlder() {
		fmt.Fprintln(out, "Warning: the backup's values may be older than those that were lost.\n"+
			"Keys that were created after the backup cannot be recovered.")
	}
	if p.usedBackup && p.BackupCluster != p.cluster.id() {
		fmt.Fprintln(out, "Warning: the backup is not known to be from this cluster.")
	}
	p.printGap(out)

	overwritten := 0
	for _, e := range p.sorted {
		if p.status(e).pending() && e.writtenAt != 0 {
			overwritten++
		}
	}
	if overwritten > 0 {
		fmt.Fprintf(out, "Warning: this overwrites later writes to %s.\n", countKeys(overwritten))
	}

	if len(p.sorted) == 0 && !p.backupIsOlder() {
		fmt.Fprintln(out, "\nNo such key was affected. Leave out --revision to list the changes.")
	}
	p.printKeys(out, false, func(Status) bool { return complete })
}

// backupIsOlder reports whether writes between the backup and the mistake may be lost.
func (p *Plan) backupIsOlder() bool {
	return p.usedBackup && p.gap != span{} &&
		(len(p.Mistake) == 0 || p.Backup.Stats().Revision < p.Mistake.bounds().last)
}

func (p *Plan) printGap(out io.Writer) {
	if slices.ContainsFunc(p.sorted, func(e *entry) bool { return e.uncertain && !e.isOld }) &&
		p.gap != (span{}) {
		fmt.Fprintf(out, "Warning: the history of %s is gone. A key that is missing now may have been\n"+
			"deleted on purpose during that time, so it is uncertain.\n", p.gap.describe())
	}
}

// PrintResult writes what Apply did. It lists every skipped key, except that it shortens the list
// of uncertain keys unless complete is set.
func (p *Plan) PrintResult(out io.Writer, complete bool) {
	if p.Counts()[Uncertain] > 0 {
		p.printGap(out)
	}
	p.printKeys(out, true,
		func(s Status) bool { return !s.pending() && (complete || s != Uncertain) })
	for _, w := range p.raced {
		fmt.Fprintf(out, "\nWarning: %q was recreated just after another client had deleted it. "+
			"Delete it again.\n", w.key)
	}
	if p.InDoubt() {
		fmt.Fprintln(out, "\nWarning: the outcome of a write is unknown. Run the command again to see it.")
	}
}

// Err returns nil if a finished revert has skipped no key, and otherwise a summary of one line.
func (p *Plan) Err() error {
	// The mistake may have hit only keys that the backup lacks, so this is no success.
	if len(p.sorted) == 0 && p.backupIsOlder() {
		return errors.New(
			"found nothing to revert: the backup has no key that the mistake can have affected; check --prefix, or try another backup")
	}

	counts := p.Counts()
	var skipped []string
	for s := WrittenSince; s < statusCount; s++ {
		if counts[s] > 0 {
			skipped = append(skipped, fmt.Sprintf("%s: %d", reasons[s], counts[s]))
		}
	}
	if len(skipped) == 0 {
		return nil
	}

	done := "reverted " + countKeys(counts[Reverted])
	if p.backupIsOlder() {
		done += " to the backup's values"
	}
	if counts[Unchanged] > 0 {
		done += fmt.Sprintf(", found %d %s", counts[Unchanged],
			strings.ToLower(p.heading(Unchanged, true)))
	}
	return fmt.Errorf("%s, and skipped %d (%s)", done, counts.Skipped(),
		strings.Join(skipped, ", "))
}

// heading introduces the keys with a status, either before or after Apply.
func (p *Plan) heading(s Status, applied bool) string {
	switch {
	case s.pending() && applied:
		return unfinishedHeadings[s]
	case s == Unchanged && p.backupIsOlder():
		return "Already as in the backup"
	case s == Reverted && p.backupIsOlder():
		return "Now as in the backup"
	}
	return headings[s]
}

func (p *Plan) printKeys(out io.Writer, applied bool, complete func(Status) bool) {
	for i, count := range p.Counts() {
		if count == 0 {
			continue
		}
		status := Status(i)
		shown := 0
		fmt.Fprintf(out, "\n%s: %s\n", p.heading(status, applied), countKeys(count))
		if status == Reverted || status == Unchanged {
			continue
		}
		for _, e := range p.sorted {
			if p.status(e) != status {
				continue
			}
			if shown == examples && !complete(status) {
				fmt.Fprintf(out, "  and %d more\n", count-shown)
				break
			}
			shown++
			fmt.Fprintf(out, "  %q%s\n", e.key, detail(e, status))
		}
	}
}

func detail(e *entry, status Status) (text string) {
	if (status.pending() || status == Uncertain) && e.old != nil {
		text = " = " + excerpt(e.old.Value)
	}
	if e.writtenAt != 0 {
		text += fmt.Sprintf(" (written by revision %d)", e.writtenAt)
	}
	return text
}

func countKeys(n int) string {
	if n == 1 {
		return "1 key"
	}
	return fmt.Sprintf("%d keys", n)
}
