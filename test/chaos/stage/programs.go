package stage

// program is a build of the node program.
type program struct {
	path     string
	previous bool // built from the previous release
}

// programs returns the programs that the node with index i runs in turn, one for each start. The first node begins
// with the previous release, so that the cluster has that release's feature level.
func (c Config) programs(i int) []program {
	current, previous := program{path: c.Program}, program{path: c.PreviousProgram, previous: true}
	switch {
	case c.PreviousProgram == "":
		return []program{current}
	case i%2 == 0:
		return []program{previous, current}
	}
	return []program{current, previous}
}
