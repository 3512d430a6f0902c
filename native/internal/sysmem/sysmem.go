// Package sysmem reads how much memory Linux and the control groups of this process allow.
package sysmem

import (
	"io/fs"
	"iter"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
)

// Free returns how many bytes this process could allocate now. That is the system's available
// memory, capped by the remaining allowance of the process's control groups, as in a container.
func Free() (bytes int, known bool) { return freeMemory(os.DirFS("/")) }

// Limit returns the lowest memory limit of this process's control groups, or 0 if there is none.
func Limit() int64 { return cgroupMemoryLimit(os.DirFS("/")) }

// Total returns the size of the machine's memory, or 0 if it is unknown.
func Total() int64 {
	return max(readNumberFromFile(os.DirFS("/"), "proc/meminfo", "MemTotal:"), 0) << 10
}

func cgroupMemoryLimit(root fs.FS) (lowest int64) {
	const none = 1 << 60 // cgroup v1 represents "no limit" as a number near the maximum
	lowest = none
	for v, dir := range cgroupDirs(root) {
		if limit := readNumberFromFile(root, dir+"/"+v.limitFile, ""); limit > 0 {
			lowest = min(lowest, limit)
		}
	}
	return lowest % none
}

// freeMemory implements Free, reading /proc and /sys from root.
func freeMemory(root fs.FS) (bytes int, known bool) {
	free := readNumberFromFile(root, "proc/meminfo", "MemAvailable:")
	if free < 0 {
		return 0, false
	}
	free <<= 10 // /proc/meminfo counts in KiB
	for v, dir := range cgroupDirs(root) {
		limit := readNumberFromFile(root, dir+"/"+v.limitFile, "")
		used := readNumberFromFile(root, dir+"/"+v.usageFile, "")
		if limit >= 0 && used >= 0 {
			// Inactive file cache can be reclaimed, so it does not count as used.
			used -= max(readNumberFromFile(root, dir+"/memory.stat", v.fileCacheStatKey), 0)
			free = min(free, limit-max(used, 0))
		}
	}
	return int(max(min(free, math.MaxInt), 0)), true
}

// cgroupLayout holds the file and field names of cgroup v1 or v2.
type cgroupLayout struct{ controller, mountPoint, limitFile, usageFile, fileCacheStatKey string }

var cgroupLayouts = [...]cgroupLayout{
	{"", "sys/fs/cgroup", "memory.max", "memory.current", "inactive_file"},
	{
		"memory", "sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.usage_in_bytes",
		"total_inactive_file",
	},
}

// cgroupDirs yields the directories of this process's control groups and of their ancestors. Inside
// a container, a group's own directory may be missing, and the mount point then represents the
// group.
func cgroupDirs(root fs.FS) iter.Seq2[cgroupLayout, string] {
	return func(yield func(cgroupLayout, string) bool) {
		text, _ := fs.ReadFile(root, "proc/self/cgroup")
		for line := range strings.Lines(string(text)) {
			// A line is number:controllers:path. Version 2 has neither number nor controllers.
			parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
			for _, v := range cgroupLayouts {
				if len(parts) < 3 || !strings.Contains(","+parts[1]+",", ","+v.controller+",") {
					continue
				}
				for group, last := path.Clean("/"+parts[2]), ""; group != last; {
					if !yield(v, path.Join(v.mountPoint, group)) {
						return
					}
					group, last = path.Dir(group), group
				}
			}
		}
	}
}

// readNumberFromFile returns the number that follows name at the start of a line in file, or -1 if
// there is none. With an empty name, it reads a line that starts with a number.
func readNumberFromFile(root fs.FS, file, name string) int64 {
	text, err := fs.ReadFile(root, file)
	if err != nil {
		return -1
	}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if name != "" && len(words) > 0 && words[0] == name {
			words = words[1:]
		} else if name != "" {
			continue
		}
		if len(words) > 0 {
			if n, err := strconv.ParseInt(words[0], 10, 64); err == nil {
				return n
			}
		}
	}
	return -1
}
