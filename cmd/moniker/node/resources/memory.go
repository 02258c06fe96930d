package resources

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

const (
	unlimited = math.MaxInt64

	// The memory budget for clients is an eighth of the available memory, because actual use can reach four times the
	// budget. Clients can hold twice their budget for a few seconds, and uncollected garbage doubles that amount
	// again. minClientMemory is enough for a few pipe sessions.
	clientShare     = 8
	minClientMemory = 16 << 20
)

// ClientMemoryBudget returns the number of bytes that the node's clients may use, or zero if the amount of available
// memory is unknown.
func ClientMemoryBudget() int64 {
	root, chosen := os.DirFS("/"), int64(unlimited)
	if os.Getenv("GOMEMLIMIT") != "" {
		chosen = debug.SetMemoryLimit(-1)
	}
	memory := min(chosen, processMemoryLimit(root), readLimit(root, "proc/meminfo", "MemTotal:", 1<<10))
	if memory == unlimited {
		return 0
	}
	return max(memory/clientShare, minClientMemory)
}

// processMemoryLimit returns the lowest limit that Linux sets on the memory of this process.
func processMemoryLimit(root fs.FS) int64 {
	limit := readLimit(root, "proc/self/limits", "Max data size", 1)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // without the file there is no limit
	for line := range strings.Lines(string(groups)) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(line, ":")
		top, file := "sys/fs/cgroup", "memory.max"
		if controllers == "memory" { // cgroup v1
			top, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for dir := path.Join(top, group); strings.HasPrefix(dir, top); dir = path.Dir(dir) {
			limit = min(limit, readLimit(root, path.Join(dir, file), "", 1))
		}
	}
	return limit
}

// MaxOpenFiles returns the Linux limit on open files for this process, or zero if it is unknown.
func MaxOpenFiles(root fs.FS) int {
	if n := readLimit(root, "proc/self/limits", "Max open files", 1); n <= math.MaxInt32 {
		return int(n)
	}
	return 0
}

// readLimit returns the number that follows label in the named file, multiplied by unit. It returns unlimited if the
// number is missing or close to math.MaxInt64, which is how cgroup v1 represents no limit.
func readLimit(root fs.FS, name, label string, unit int64) int64 {
	data, _ := fs.ReadFile(root, name)
	_, rest, _ := strings.Cut(string(data), label)
	if words := strings.Fields(rest); len(words) > 0 {
		if n, err := strconv.ParseInt(words[0], 10, 64); err == nil && n > 0 && n < unlimited/2/unit {
			return n * unit
		}
	}
	return unlimited
}
