package revert

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"unicode/utf8"
)

// headings introduce the keys with each status.
var headings = [statusCount]string{
	ToRecreate:   "To recreate",
	ToChangeBack: "To change back",
	ToDelete:     "To delete, because the mistake created them",
	Reverted:     "Reverted",
	Unchanged:    "Already as before the mistake",
	WrittenSince: "Skipped, because they have been written since (--overwrite includes them)",
	Uncertain: "Skipped, because it is uncertain whether they should be reverted " +
		"(--include-uncertain includes them)",
	LeaseEnded:    "Skipped, because their lease has ended",
	LeaseUnproven: "Skipped, because their lease may have ended and been granted again",
	NoOldValue:    "Skipped, because they are newer than the backup and have no old value",
	Denied:        "Skipped, because the user may not write them",
	TooLarge:      "Skipped, because they exceed the node's --max-request-bytes",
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
	mistake := "revision " + p.Mistake.String()
	if len(p.Mistake) == 0 {
		mistake = "an unknown revision"
	} else if len(p.Mistake) > examples {
		mistake = fmt.Sprintf("a selection of revisions %v", p.Mistake.bounds())
	}
	fmt.Fprintf(out, "Undoing what %s did to %s.\n", mistake, describePrefix(p.Prefix))
	switch {
	case p.usedBackup:
		fmt.Fprintf(out, "The old values come from the backup, which is at revision %d.\n",
			p.Backup.Stats().Revision)
	case p.Backup != nil:
		fmt.Fprintln(out, "The backup is not needed, because the cluster has the history.")
	}
	if p.backupIsOlder() {
		fmt.Fprintln(out, "Warning: the backup is from before the mistake, so its values may be "+
			"older than those that were lost.\nKeys that were created after the backup cannot be "+
			"recovered.")
	}
	if p.unconfirmed {
		fmt.Fprintln(out, "Warning: no key confirms that the backup is from this cluster, so "+
			"every key is uncertain.")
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
	if len(p.sorted) == 0 {
		fmt.Fprintln(out, "\nNo such key was affected. Leave out --revision to list the changes.")
	}
	p.printKeys(out, func(Status) bool { return complete })
}

// backupIsOlder reports whether writes between the backup and the mistake may be lost.
func (p *Plan) backupIsOlder() bool {
	return p.usedBackup && p.gap != span{} &&
		(len(p.Mistake) == 0 || p.Backup.Stats().Revision < p.Mistake.bounds().last)
}

func (p *Plan) printGap(out io.Writer) {
	if slices.ContainsFunc(p.sorted, func(e *entry) bool { return e.uncertain && !e.isOld }) &&
		p.gap != (span{}) {
		fmt.Fprintf(out, "Warning: the history of revision %v is gone. A key that is missing now "+
			"may have been\ndeleted on purpose during that time, so it is uncertain.\n", p.gap)
	}
}

// PrintResult writes what Apply did. It lists every skipped key, except that it shortens the list
// of uncertain keys unless complete is set.
func (p *Plan) PrintResult(out io.Writer, complete bool) {
	if p.Counts()[Uncertain] > 0 {
		p.printGap(out)
	}
	p.printKeys(out, func(s Status) bool { return !s.pending() && (complete || s != Uncertain) })
	for _, w := range p.raced {
		fmt.Fprintf(out, "\nWarning: %q was recreated just after another client had deleted it. "+
			"Delete it again.\n", w.key)
	}
	if p.InDoubt() {
		fmt.Fprintln(out, "\nWarning: the outcome of a write is unknown. Run the command again to "+
			"see it.")
	}
}

func (p *Plan) printKeys(out io.Writer, complete func(Status) bool) {
	for i, count := range p.Counts() {
		if count == 0 {
			continue
		}
		status, shown := Status(i), 0
		fmt.Fprintf(out, "\n%s: %s\n", headings[status], countKeys(count))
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
