package rsmprom_test

import (
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/rsm"
	"github.com/synodlab/synod/native/rsm/rsmprom"
)

type emptyMachine struct{}

func (emptyMachine) Apply(uint64, []byte) []byte { return nil }
func (emptyMachine) Snapshot() io.WriterTo       { return strings.NewReader("") }
func (emptyMachine) Restore(io.Reader) error     { return nil }

// groupsIn returns the names of the groups that have metrics in a registry.
func groupsIn(registry prometheus.Gatherer) (names []string, err error) {
	families, err := registry.Gather()
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == "synod_applied_slots" {
				names = append(names, m.Label[0].GetValue())
			}
		}
	}
	return names, err
}

func ExampleRegister() {
	dir, err := os.MkdirTemp("", "jobs")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	group, err := rsm.Open(rsm.Config{Dir: dir, Cluster: "jobs"}, emptyMachine{})
	if err != nil {
		log.Fatal(err)
	}
	defer group.Close()

	registry := prometheus.NewRegistry()
	if err := rsmprom.Register(registry, group); err != nil {
		log.Fatal(err)
	}
	fmt.Println(groupsIn(registry))
	// Output: [jobs] <nil>
}

func TestGroupsShareAPrometheusRegistryAcrossRestarts(t *testing.T) {
	registry, dir := prometheus.NewPedanticRegistry(), t.TempDir()
	wrapped := prometheus.WrapRegistererWith(prometheus.Labels{"zone": "z"}, registry)
	open := func(name string) *rsm.Group {
		g, err := rsm.Open(rsm.Config{Dir: dir + "/" + name, Cluster: name}, emptyMachine{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, g.Close()) })
		require.NoError(t, rsmprom.Register(wrapped, g))
		return g
	}
	expect := func(want ...string) {
		names, err := groupsIn(registry)
		require.NoError(t, err)
		require.Equal(t, want, names)
	}
	a, b := open("a"), open("b")
	require.ErrorIs(t, rsmprom.Register(wrapped, a), rsm.ErrInvalid)
	expect("a", "b")
	require.NoError(t, a.Close())
	open("a")
	expect("a", "b")
	require.NoError(t, b.Close())
	expect("a")
}
