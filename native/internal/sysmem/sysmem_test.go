package sysmem

import (
	"runtime"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestFreeMemoryRespectsHostAndContainerLimits(t *testing.T) {
	const gib = "073741824"
	for name, c := range map[string]struct {
		files map[string]string
		free  int
	}{
		"another system":   {nil, 0},
		"no control group": {map[string]string{}, 8 << 30},
		"version 2": {map[string]string{
			"proc/self/cgroup":                               "0::/a.slice/b.service\n",
			"sys/fs/cgroup/a.slice/memory.max":               "max\n",
			"sys/fs/cgroup/a.slice/memory.current":           "1" + gib + "\n",
			"sys/fs/cgroup/a.slice/b.service/memory.max":     "3221225472\n",
			"sys/fs/cgroup/a.slice/b.service/memory.current": "2147483648\n",
			"sys/fs/cgroup/a.slice/b.service/memory.stat": "anon 5\n" +
				"inactive_file 1" + gib + "\n",
		}, 2 << 30},
		"version 2, the limit is around it": {map[string]string{
			"proc/self/cgroup":                     "0::/a.slice/b.service\n",
			"sys/fs/cgroup/a.slice/memory.max":     "1" + gib + "\n",
			"sys/fs/cgroup/a.slice/memory.current": "0\n",
		}, 1 << 30},
		"version 1": {map[string]string{
			"proc/self/cgroup":                             "5:cpu,cpuacct:/x\n4:memory:/x\n0::/\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes":   "9223372036854771712\n",
			"sys/fs/cgroup/memory/memory.usage_in_bytes":   "2147483648\n",
			"sys/fs/cgroup/memory/x/memory.limit_in_bytes": "2147483648\n",
			"sys/fs/cgroup/memory/x/memory.usage_in_bytes": "1" + gib + "\n",
			"sys/fs/cgroup/memory/x/memory.stat":           "total_inactive_file 0\n",
		}, 1 << 30},
		"version 1, inside a container": {map[string]string{
			"proc/self/cgroup":                           "4:memory:/docker/0123\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "1" + gib + "\n",
			"sys/fs/cgroup/memory/memory.usage_in_bytes": "0\n",
		}, 1 << 30},
		"nothing is left": {map[string]string{
			"proc/self/cgroup":             "0::/\n",
			"sys/fs/cgroup/memory.max":     "1000\n",
			"sys/fs/cgroup/memory.current": "2000\n",
		}, 0},
	} {
		root := fstest.MapFS{}
		if c.files != nil {
			root["proc/meminfo"] = &fstest.MapFile{
				Data: []byte("MemTotal: 16777216 kB\nMemAvailable:    8388608 kB\n")}
		}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		free, known := freeMemory(root)
		require.Equal(t, c.free, free, name)
		require.Equal(t, c.files != nil, known, name)
	}
	if runtime.GOOS == "linux" {
		_, known := Free()
		require.True(t, known)
	}
}

func TestMemoryLimitIsTheLowestOfAllEnclosingCgroups(t *testing.T) {
	root := fstest.MapFS{}
	require.Zero(t, cgroupMemoryLimit(root))
	for _, step := range []struct {
		file, text string
		limit      int64
	}{
		{"proc/self/cgroup", "4:memory:/docker/x\n0::/a/b\n", 0},
		{"sys/fs/cgroup/a/b/memory.max", "max\n", 0},
		{"sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n", 0},
		{"sys/fs/cgroup/a/memory.max", "2000\n", 2000},
		{"sys/fs/cgroup/memory/memory.limit_in_bytes", "1000\n", 1000},
	} {
		root[step.file] = &fstest.MapFile{Data: []byte(step.text)}
		require.Equal(t, step.limit, cgroupMemoryLimit(root), step.file)
	}
}
