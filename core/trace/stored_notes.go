package trace

// This file is the only place that works out a Fact from a text. Traces of release 0.13 and earlier
// have no "fact" field, and neither do the events that a node records. Their texts are stored data,
// so the table stays as it is when a description is reworded.

// storedNoteKinds has a # in the place of each number. The first is Amount, and the second Total.
var storedNoteKinds = map[string]FactKind{
	"torn record":                  TornWrite,
	"disk keeps # of # records":    DiskKeeps,
	"disk corrupts # of # records": DiskCorrupts,
	"disk forgets # records":       DiskForgets,
	"disk sync #us":                DiskSync,
	"disk stalls":                  DiskStalls,
	"disk lies":                    DiskLies,
	"disk behaves":                 DiskBehaves,
	"disk is copied":               DiskCopied,
	"disk is the backup":           DiskRestored,
	"clock runs at #%":             ClockRate,
	"clock jumps #us":              ClockJump,
	storedBackwardJump:             ClockJump,
	"has its log up to slot #":     LogRestored,
	"has lost its vote in slot #":  VoteLost,
	"has repaired its disk":        DiskRepaired,
	"# slots":                      Batch,
}

const storedBackwardJump = "clock jumps back #us"

// factOfStoredNote returns the fact that a note without a "fact" field stands for, if any.
func factOfStoredNote(text []byte) Fact {
	form := make([]byte, 0, 32)
	numbers := make([]int64, 0, 2)
	for i, c := range text {
		switch {
		case !isDigit(c):
			form = append(form, c)
		case i == 0 || !isDigit(text[i-1]):
			form = append(form, '#')
			numbers = append(numbers, parseInteger(text[i:], 0))
		}
	}

	f := Fact{Kind: storedNoteKinds[string(form)]}
	if f.Kind == NoFact {
		return f
	}
	if len(numbers) > 0 {
		f.Amount = numbers[0]
	}
	if len(numbers) > 1 {
		f.Total = numbers[1]
	}
	if string(form) == storedBackwardJump {
		f.Amount = -f.Amount
	}
	return f
}
