//go:build wasip1 && !npm

package main

import "github.com/synodlab/synod/playground/lessons"

// parseLesson parses the input as a teacher's lesson, and also checks its pages unless check is 0.
// The result is the JSON written by lessons.AppendJSON.
//
//go:wasmexport lesson
func parseLesson(n, check uint32) uint32 {
	session.out = lessons.AppendJSON(session.out[:0], inputText(n), check != 0)
	return resultSize()
}
