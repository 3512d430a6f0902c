package plain

import (
	"slices"
	"strings"
)

// This file decides whether a snapshot in JSON has lost data. It has if a property that had
// contents comes back empty, or has vanished without a filled successor while a new, empty one
// stands beside it, unless those contents have moved to another property of the same object. No
// other difference counts, because correct code may change a value, drop an expired entry, or remove
// a field.

// maxCheckedDepth limits the nesting that is examined, because each level reads its text again.
const maxCheckedDepth = 64

// findLostValue returns the place of a value that has contents in stored and is lost in restored,
// or "". Each is a series of JSON values.
func findLostValue(stored, restored string) (place string) {
	before, after := splitValues(stored), splitValues(restored)
	// The fields of an empty machine look like the members of a set.
	if !anyIsFilled(before) {
		return ""
	}
	if place, lost := findLoss(before, after, false, maxCheckedDepth); lost {
		return "$" + place
	}
	return ""
}

// findLoss compares the values in one place, and returns the path from there to a loss. All
// elements of an array share a place, because their order may come from a map. dropped is true if
// Restore has left out some of the elements that these values belong to.
func findLoss(before, after []jsonText, dropped bool, depth int) (path string, lost bool) {
	if depth == 0 || slices.Equal(before, after) {
		return "", false
	}
	dropped = dropped || (len(after) > 0 && len(after) < len(before))
	if !hadContents(before, dropped) {
		return "", false
	}
	if all(after, jsonText.isBlank) {
		return "", len(after) == 0 || !wasConverted(before[0], after[0])
	}

	if old, now := elementsOf(before), elementsOf(after); len(now) > 0 {
		if path, lost := findLoss(old, now, dropped, depth-1); lost {
			return "[]" + path, true
		}
	}
	return findLostProperty(before, after, dropped, depth)
}

// findLostProperty is the part of findLoss that compares objects.
func findLostProperty(before, after []jsonText, dropped bool, depth int) (path string, lost bool) {
	old, now := propertiesOf(before), propertiesOf(after)
	newcomers := now.missingFrom(old)
	hasEmptyNewcomer := slices.ContainsFunc(newcomers, func(v []jsonText) bool { return !anyIsFilled(v) })

	var gained contents // only a suspected loss is worth collecting them
	for _, name := range old.names {
		values := old.values[name]
		// A renamed field keeps its position, so vanished and new properties pair up in order.
		var successor []jsonText
		if now.values[name] == nil && len(newcomers) > 0 {
			successor = newcomers[0]
			newcomers = newcomers[1:]
		}

		switch {
		case dropped && len(values) < len(before): // it may have gone with its element
			continue
		case now.values[name] == nil:
			path = ""
			lost = hasEmptyNewcomer && hadContents(values, dropped) && !mayBeMigrated(values, successor)
		default:
			path, lost = findLoss(values, now.values[name], dropped, depth-1)
		}
		if !lost {
			continue
		}

		if gained == nil {
			gained = gainedContents(old, now)
		}
		if !gained.include(values, dropped) {
			return "[" + string(name) + "]" + path, true
		}
	}
	return "", false
}

// mayBeMigrated reports whether a vanished property's successor has contents, which a migration may
// have computed from it. A scalar in the place of a collection is rather a new field's default.
func mayBeMigrated(values, successor []jsonText) bool {
	return anyIsFilled(successor) && values[0].isScalar() == successor[0].isScalar()
}

// hadContents reports whether values would leave contents behind. If some were dropped, that is
// certain only if all of them had contents.
func hadContents(values []jsonText, dropped bool) bool {
	if dropped {
		return len(values) > 0 && all(values, jsonText.hasContents)
	}
	return slices.ContainsFunc(values, jsonText.hasContents)
}

// wasConverted reports whether a scalar has another type now, as when "open" has become 0. Only a
// migration does that, because package json would fail.
func wasConverted(before, after jsonText) bool {
	if before == "true" && after.isObject() { // a map of bools has become a set
		return true
	}
	if !before.isScalar() || !after.isScalar() || before == "null" || after == "null" {
		return false
	}
	return before.isString() != after.isString() || before.isBool() != after.isBool()
}

// zeroTime is how package json writes the zero value of time.Time.
const zeroTime = `"0001-01-01T00:00:00Z"`

// isBlank reports whether a value is a zero scalar, or has no elements or members.
func (v jsonText) isBlank() bool {
	if !v.isScalar() {
		return strings.TrimSpace(string(v[1:max(len(v)-1, 1)])) == ""
	}
	return v == "null" || v == "false" || v == `""` || v == zeroTime ||
		strings.Trim(string(v), "-0.") == ""
}

// isFilled reports whether a value has a scalar that is not blank, at any depth.
func (v jsonText) isFilled() bool {
	for scalar := range v.scalars() {
		if !scalar.isBlank() {
			return true
		}
	}
	return false
}

// hasContents is like isFilled, but also counts the length of an array and the members of a set.
func (v jsonText) hasContents() bool {
	return v.isFilled() || (v.isArray() && !v.isBlank()) || v.isSet()
}

// isSet reports whether a value looks like a map[string]struct{} that has members.
func (v jsonText) isSet() bool {
	for _, member := range v.members() {
		if !member.isObject() || !member.isBlank() {
			return false
		}
	}
	return v.isObject() && !v.isBlank()
}

func anyIsFilled(values []jsonText) bool { return slices.ContainsFunc(values, jsonText.isFilled) }

func all(values []jsonText, test func(jsonText) bool) bool {
	return !slices.ContainsFunc(values, func(v jsonText) bool { return !test(v) })
}

func elementsOf(arrays []jsonText) (elements []jsonText) {
	for _, array := range arrays {
		elements = slices.AppendSeq(elements, array.elements())
	}
	return elements
}

// properties holds the members of the objects in one place.
type properties struct {
	names  []jsonText // in their first order, so that the same loss is always reported
	values map[jsonText][]jsonText
}

func propertiesOf(objects []jsonText) properties {
	p := properties{values: map[jsonText][]jsonText{}}
	for _, object := range objects {
		for name, value := range object.members() {
			earlier := p.values[name]
			if earlier == nil {
				p.names = append(p.names, name)
			}
			p.values[name] = append(earlier, value)
		}
	}
	return p
}

// missingFrom returns the values of each property that other lacks, in order.
func (p properties) missingFrom(other properties) (values [][]jsonText) {
	for _, name := range p.names {
		if other.values[name] == nil {
			values = append(values, p.values[name])
		}
	}
	return values
}

// contents holds scalars and the names of members. It has false for the name of an empty member.
type contents map[string]bool

// gainedContents returns the contents of the properties that were missing or empty before, which
// is where a migration puts data.
func gainedContents(old, now properties) contents {
	c := contents{}
	for _, name := range now.names {
		if hadContents(old.values[name], false) {
			continue
		}
		for _, value := range now.values[name] {
			c.add(value, maxCheckedDepth)
		}
	}
	return c
}

func (c contents) add(v jsonText, depth int) {
	if depth == 0 {
		return
	}
	if v.isScalar() && !v.isBlank() {
		c[v.unquoted()] = true
	}
	for element := range v.elements() {
		c.add(element, depth-1)
	}
	for name, member := range v.members() {
		c[name.unquoted()] = c[name.unquoted()] || member.isFilled()
		c.add(member, depth-1)
	}
}

// include reports whether values have moved here. If some were dropped, any one will do.
func (c contents) include(values []jsonText, dropped bool) bool {
	if len(c) == 0 {
		return false
	}
	has := func(v jsonText) bool { return c.has(v, maxCheckedDepth) }
	if dropped {
		return slices.ContainsFunc(values, has)
	}
	return all(values, has)
}

// has reports whether c has all of a value. A migration may convert the values of a map, or drop
// the names of a struct, so either will do for a member.
func (c contents) has(v jsonText, depth int) bool {
	switch {
	case depth == 0 || v.isBlank():
		return true
	case v.isScalar():
		_, found := c[v.unquoted()]
		return found
	}

	for element := range v.elements() {
		if !c.has(element, depth-1) {
			return false
		}
	}
	isSet := v.isSet()
	for name, member := range v.members() {
		filled, found := c[name.unquoted()]
		if !isSet {
			found = filled || c.has(member, depth-1)
		}
		if !found {
			return false
		}
	}
	return true
}
