package memlimit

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

	// Clients get an eighth of the memory, because they can hold twice their budget for seconds and
	// garbage doubles that again. minClientMemory leaves room for a few pipes.
	clientShare     = 8
	minClientMemory = 16 << 20
)

// ClientMemory returns the node's budget for its clients, or zero if nothing shows how much memory
// there is.
func ClientMemory() int64 {
	root, chosen := os.DirFS("/"), int64(unlimited)
	if os.Getenv("GOMEMLIMIT") != "" {
		chosen = debug.SetMemoryLimit(-1)
	}
	memory := min(chosen, processLimit(root), numberAfter(root, "proc/meminfo", "MemTotal:", 1<<10))
	if memory == unlimited {
		return 0
	}
	return max(memory/clientShare, minClientMemory)
}

// processLimit returns the lowest limit that Linux sets on the memory of this process.
func processLimit(root fs.FS) int64 {
	limit := numberAfter(root, "proc/self/limits", "Max data size", 1)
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
			limit = min(limit, numberAfter(root, path.Join(dir, file), "", 1))
		}
	}
	return limit
}

// OpenFiles returns how many files Linux lets this process have open, or zero if nothing shows that.
func OpenFiles(root fs.FS) int {
	if n := numberAfter(root, "proc/self/limits", "Max open files", 1); n <= math.MaxInt32 {
		return int(n)
	}
	return 0
}

// numberAfter returns the number that follows label in a file, in units of unit bytes. It returns
// unlimited if there is none. Cgroup v1 writes a number near that for no limit.
func numberAfter(root fs.FS, name, label string, unit int64) int64 {
	data, _ := fs.ReadFile(root, name)
	_, rest, _ := strings.Cut(string(data), label)
	if words := strings.Fields(rest); len(words) > 0 {
		if n, err := strconv.ParseInt(words[0], 10, 64); err == nil && n > 0 && n < unlimited/2/unit {
			return n * unit
		}
	}
	return unlimited
}
