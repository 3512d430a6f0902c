package library

import "strconv"

// IDs returns the ids of all documents, in order. Each id except B-09 has a scenario.
func IDs() []string {
	var ids []string
	for _, d := range scenarioCollections {
		last := d.sections[len(d.sections)-1].lastScenario
		for _, e := range scenariosInFolder(d.name) {
			last = max(last, numberInID(e.ID))
		}

		for n := 1; n <= last; n++ {
			id := string(d.idPrefix) + "-"
			if n < 10 {
				id += "0"
			}
			ids = append(ids, id+strconv.Itoa(n))
		}
	}
	return ids
}
