package plain

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"strconv"
)

// This file checks that the user's Restore has kept the data of a snapshot, by comparing that
// snapshot with a new one. Equal states need not have equal bytes, so only JSON can be checked.

// maxCheckedBytes limits the snapshots that are checked, because both are held in memory.
const maxCheckedBytes = 64 << 20

// restoreAndCheck calls the user's Restore. It returns the place of a value that the restored
// machine lacks, or "" if none is known. isNew is true if the machine is in its initial state.
func (m *Machine) restoreAndCheck(r *errorTrackingReader, isNew bool) (lost string, err error) {
	var stored, initial []byte
	// The snapshot of a machine on disk may include its bookmark, which Restore is free to drop.
	if m.diskMachine == nil {
		stored = peekJSON(r)
	}
	if stored != nil && isNew {
		initial, _ = m.currentSnapshot()
	}

	err = m.userMachine.Restore(r)
	// Restore may have reset the whole machine, including the version that it was told.
	m.activateMachineVersion()
	if err != nil || stored == nil {
		return "", err
	}

	restored, ok := m.currentSnapshot()
	if !ok || bytes.Equal(stored, restored) {
		return "", nil
	}
	return findLostValue(stored, restored, initial), nil
}

func describeLoss(place string) string {
	return fmt.Sprintf("the value at %.200s is missing or has changed", place)
}

// peekJSON returns the rest of the input without consuming it, if that is a series of JSON values.
func peekJSON(r *errorTrackingReader) []byte {
	// Most other formats give themselves away early, and are then not read into memory.
	const headBytes = 4 << 10
	head, _ := r.peekAll(headBytes)
	if err := checkJSON(head); err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	all, ok := r.peekAll(maxCheckedBytes)
	if !ok || len(all) == 0 || checkJSON(all) != nil {
		return nil
	}
	return all
}

func checkJSON(b []byte) error {
	d := json.NewDecoder(bytes.NewReader(b))
	for value := new(json.RawMessage); ; {
		if err := d.Decode(value); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// currentSnapshot returns the user's snapshot, unless that fails or is too large to check.
func (m *Machine) currentSnapshot() (data []byte, ok bool) {
	defer func() { _ = recover() }() // see InitialDigest
	w := &limitedBuffer{limit: 2 * maxCheckedBytes}
	_, err := m.userMachine.Snapshot().WriteTo(w)
	return w.data, err == nil && !w.overflowed
}

// A limitedBuffer fails once more than limit bytes are written to it.
type limitedBuffer struct {
	data       []byte
	limit      int
	overflowed bool
}

func (w *limitedBuffer) Write(b []byte) (int, error) {
	w.overflowed = w.overflowed || len(w.data)+len(b) > w.limit
	if w.overflowed {
		return 0, errViewNotNeeded
	}
	w.data = append(w.data, b...)
	return len(b), nil
}

// findLostValue returns the place of a value that is in stored but not in restored, or "".
//
// It ignores added properties, empty values, and the order of arrays, which may come from a map.
// A value may also have changed if a new machine writes one in the same place, because it may be
// the time or the node's name. initial is the snapshot of such a machine, or nil if it is unknown.
func findLostValue(stored, restored, initial []byte) (place string) {
	seed := maphash.MakeSeed()
	hash := func(place, value string) uint64 {
		return maphash.Comparable(seed, [2]string{place, value})
	}

	// An empty string stands for any value in that place.
	present := map[uint64]int{}
	if walkJSON(restored, func(place, value string) {
		present[hash(place, value)]++
		if value != "" {
			present[hash(place, "")]++
		}
	}) != nil {
		return "" // the new code writes another format
	}
	mayChange := map[string]bool{}
	_ = walkJSON(initial, func(place, _ string) { mayChange[place] = true }) // it may be nil

	_ = walkJSON(stored, func(at, value string) { // peekJSON has checked it
		if value == notASet {
			return
		}
		if initial == nil || mayChange[at] {
			value = ""
		}
		key := hash(at, value)
		if present[key] > 0 {
			present[key]--
		} else if place == "" {
			place = at
		}
	})
	return place
}

// zeroTime is how package json writes the zero value of time.Time.
const zeroTime = "0001-01-01T00:00:00Z"

// walkJSON calls visit with the place and the text of each value that is not empty. All elements
// of an array have the same place.
func walkJSON(b []byte, visit func(place, value string)) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if err := checkJSON(b); err != nil { // it also limits the depth of the recursion
		return err
	}
	for d.More() {
		walkValue(d, "$", visit)
	}
	return nil
}

// walkValue walks the next value of valid JSON, and reports whether it is an object.
func walkValue(d *json.Decoder, place string, visit func(place, value string)) (isObject bool) {
	token, _ := d.Token()
	switch value := token.(type) {
	case json.Delim:
		walkMembers(d, place, value == '{', visit)
		return value == '{'
	case string:
		if value != "" && value != zeroTime {
			visit(place, `"`+value)
		}
	case json.Number:
		if number, _ := value.Float64(); number != 0 { // a number out of range is not 0
			visit(place, value.String())
		}
	case bool:
		if value {
			visit(place, "true")
		}
	}
	return false
}

// notASet is the value that marks the members of an object, if some of them are not objects.
const notASet = "{"

// walkMembers walks the rest of an object or an array.
func walkMembers(d *json.Decoder, place string, isObject bool, visit func(place, value string)) {
	members, objects := 0, 0
	for ; d.More(); members++ {
		inner := place + "[]"
		if isObject {
			name, _ := d.Token()
			inner = place + "[" + strconv.Quote(name.(string)) + "]"
		}
		if walkValue(d, inner, visit) {
			objects++
		}
	}
	_, _ = d.Token() // the closing bracket

	switch {
	case members == 0 || place == "$":
	case !isObject || objects == members:
		// A set has only empty values, so the presence of its members has to count.
		visit(place+"[*]", "")
	default:
		// This object may have looked like a set before a property was added to it.
		visit(place+"[*]", notASet)
	}
}
