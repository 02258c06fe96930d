package resources

import (
	"testing"
	"testing/fstest"
)

func TestMemoryLimitIsMinimumOfRlimitAndCgroups(t *testing.T) {
	const limits = "Max file size   unlimited   unlimited   bytes\nMax data size   "
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"another system": {nil, unlimited},
		"no limit": {map[string]string{
			"proc/self/limits": limits + "unlimited   unlimited   bytes\n", "proc/self/cgroup": "4:memory:/\n0::/\n",
			"sys/fs/cgroup/memory.max": "max\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
		}, unlimited},
		"rlimit": {map[string]string{
			"proc/self/limits": limits + "1000   2000   bytes\n", "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "3000\n",
		}, 1000},
		"a cgroup above": {map[string]string{
			"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "5000\n", "sys/fs/cgroup/a/memory.max": "4000\n",
		}, 4000},
		"a container with cgroup v1": {map[string]string{
			"proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/1\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "6000\n",
		}, 6000},
	} {
		root := fstest.MapFS{}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := processMemoryLimit(root); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestSoftMemoryLimitGrowsWithLargeHeap(t *testing.T) {
	for used, want := range map[int64]int64{0: 256, 100: 256, 300: 450} {
		if got := softMemoryLimit(512, used); got != want {
			t.Errorf("%d with %d in use, want %d", got, used, want)
		}
	}
}
