package rsmtest_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/synodlab/synod/native/rsm/rsmtest"
)

type counter struct{ total int }

func (c *counter) Apply(slot uint64, command []byte) []byte {
	n, _ := strconv.Atoi(string(command)) // anything but a number adds nothing
	c.total += n
	return []byte(strconv.Itoa(c.total))
}

func (c *counter) Snapshot() io.WriterTo { return strings.NewReader(strconv.Itoa(c.total)) }

func (c *counter) Restore(r io.Reader) error {
	_, err := fmt.Fscan(r, &c.total)
	return err
}

// The manual shows this test.
func TestCounterSurvivesSimulatedFaults(t *testing.T) {
	rsmtest.Run(t, func() *counter { return new(counter) }, func(r *rand.Rand) []byte {
		if r.IntN(10) == 0 {
			return []byte("garbage")[:r.IntN(8)]
		}
		return []byte(strconv.Itoa(r.IntN(100)))
	})
}
