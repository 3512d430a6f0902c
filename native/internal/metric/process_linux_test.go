package metric

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProcessReportsItsResources(t *testing.T) {
	values := map[string]float64{}
	Process(func(s Sample) {
		require.NotContains(t, values, s.Desc.Name)
		values[s.Desc.Name] = s.Value
	})
	for _, name := range []string{"cpu_seconds_total", "start_time_seconds", "open_fds", "max_fds",
		"resident_memory_bytes", "virtual_memory_bytes", "virtual_memory_max_bytes"} {
		require.Positive(t, values["process_"+name], name)
	}
}
