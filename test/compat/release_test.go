package compat

import (
	"path/filepath"
	"slices"
	"testing"

	"moniker/fsm"
	"moniker/test/support/long"
)

// release describes a published version of moniker.
type release struct {
	name     string // version, and name of the directory in testdata
	commit   string
	level    uint64 // feature level of the recorded data, which is the highest that the release supports
	addrs    string // format of the recorded addresses, which takes the number of a node and the number of a service
	checksum string // checksum of the recorded data, which must never change because it stands for existing installations
}

// releases returns all releases, the oldest first. No two releases share an address. The previous release's nodes run
// by default, so they use only 127.0.0.1, and ports below those of package ports and the ephemeral range.
func releases() []release {
	return []release{
		{"0.1.0", "3bdabb2", 1, "127.77.0.%d:764%d", "b5e6599d06f26c990895efc02b0d271a9c0fac87c077db0f3de9c642c56ceae9"},
		{"0.2.0", "54d71fb", 2, "127.77.2.%d:764%d", "357bbba467b7376ff98484df25f01b6e735eb1e03530f90789862ee58c0063d8"},
		{"0.3.0", "07fa671", 3, "127.77.3.%d:764%d", "1cc3516054423c09768f82db82388bd874ab74c84c052c9ad5661ba32a27e0f6"},
		{"0.4.0", "83aa87f0", 4, "127.77.4.%d:764%d", "9940995bd35105b54a0474b29d3627693bbd40c9567e0b7b97fa5cac99de8195"},
		{"0.5.0", "1530a668", 5, "127.77.5.%d:764%d", "831269d44c7e408580f03295ae32b54da48dcfdc6a5fe6b17f4905b90910f66a"},
		{"0.6.0", "68fb45b7", 6, "127.0.0.1:76%d%d", "ea1ddc7a6ba64fcc3c1f3cd28e047e23e95412a4a778432628d84c8f77d5546c"},
		{"0.7.0", "77f3956d", 6, "127.0.0.1:77%d%d", "ff91fa392f55ef34e11e55a335a40543468c4da05f345a053b8a784c84790606"},
		{"0.8.0", "85378f92", 7, "127.0.0.1:78%d%d", "c7a35ea9961e8a233f0a9fe02868a1c774cc04c62f4060ebbc821174a6636d76"},
		{"0.9.0", "f2bd73a8", 8, "127.0.0.1:79%d%d", "74c954f68db46908b8a04c0172b0dce638cc6afca1ee197519d878fca05d5767"},
	}
}

// releasesSince returns the named release and all later ones.
func releasesSince(name string) []release {
	all := releases()
	return all[slices.IndexFunc(all, func(r release) bool { return r.name == name }):]
}

// releaseNamed returns the release with the given version.
func releaseNamed(name string) release { return releasesSince(name)[0] }

// previousRelease returns the newest published release. The current code runs beside no other, and keeps its interface.
func previousRelease() release { return releases()[len(releases())-1] }

// A higher fsm.Oldest would raise a cluster to a level that the previous release cannot run.
func TestPreviousReleaseKnowsOldestLevelThatServes(t *testing.T) {
	if r := previousRelease(); r.level < fsm.Oldest {
		t.Errorf("%s has feature level %d, and fsm.Oldest is %d", r.name, r.level, fsm.Oldest)
	}
}

func TestOnlyPreviousReleaseHasListings(t *testing.T) {
	found, err := filepath.Glob(release{name: "*"}.interfacePath(""))
	must(t, err)
	if want := previousRelease().interfacePath(""); !slices.Equal(found, []string{want}) {
		t.Errorf("the listings are in %q, want only %s", found, want)
	}
}

// skipOlderReleaseUnlessLong makes a test a long run for every release but the previous, so that a new release adds no
// nodes to the usual run.
func skipOlderReleaseUnlessLong(t *testing.T, r release) {
	t.Helper()
	if r != previousRelease() {
		long.Only(t, "it starts nodes on the data of an older release")
	}
}

// dataPath returns the path of a file of the release's recorded data.
func (r release) dataPath(file string) string { return filepath.Join("testdata", r.name, "data", file) }

// interfacePath returns the path of a listing of the release's interface.
func (r release) interfacePath(file string) string {
	return filepath.Join("testdata", r.name, "interface", file)
}

// forEachRelease runs test as a parallel subtest for each of the releases.
func forEachRelease(t *testing.T, all []release, test func(*testing.T, release)) {
	for _, r := range all {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}
