package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"moniker/test/support/rig"
)

// program is an executable file with its name in the report.
type program struct{ name, file string }

// preparePrograms sets b.programs. It builds moniker if current is "", and leaves out the previous release if previous
// is "". The returned function removes what it has built.
func (b *bench) preparePrograms(current, previous string) (remove func(), err error) {
	for _, file := range []string{current, previous, b.sshChat} {
		if _, err := exec.LookPath(file); file != "" && err != nil {
			return nil, err
		}
	}
	remove = func() {}
	if current == "" {
		dir, err := os.MkdirTemp("", "moniker-bench")
		if err != nil {
			return nil, err
		}
		remove = func() { os.RemoveAll(dir) }
		current = filepath.Join(dir, "moniker")
		if err := rig.Build(context.Background(), current, rig.Moniker); err != nil {
			remove()
			return nil, err
		}
	}
	b.programs = []program{{"moniker", current}}
	if previous != "" {
		b.programs = append(b.programs, program{"previous", previous})
	}
	return remove, nil
}

// withProgram calls f with an empty process group whose servers run the program.
func (b *bench) withProgram(p program, f func(*processGroup) error) error {
	err := b.withGroup(func(g *processGroup) error {
		g.program = p.file
		return f(g)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", p.name, err)
	}
	return nil
}

// figure is one result of one program in one run.
type figure struct {
	name, unit string
	value      float64
}

// result holds the figures of one program in one run.
type result struct {
	program string
	figures []figure
}

// inTurn measures each side once, and returns the results in the order of the sides. Each run begins with the next
// side, so that no side always follows the same work.
func inTurn[Side any](run int, sides []Side, measure func(Side) (result, error)) (results []result, err error) {
	results = make([]result, len(sides))
	for turn := range sides {
		i := (run + turn) % len(sides)
		if results[i], err = measure(sides[i]); err != nil {
			return nil, err
		}
	}
	return results, nil
}

// measurePrograms measures each moniker program in a new process group, and records the figures.
func (b *bench) measurePrograms(prefix string, measure func(*processGroup) ([]figure, error)) error {
	results, err := inTurn(b.run, b.programs, func(p program) (result, error) {
		r := result{program: p.name}
		err := b.withProgram(p, func(g *processGroup) (err error) {
			r.figures, err = measure(g)
			return err
		})
		return r, err
	})
	if err == nil {
		b.addResults(prefix, results)
	}
	return err
}

// addResults records each figure of the first result. The figures of that name in the other results are its baselines.
func (r *report) addResults(prefix string, results []result) {
	for _, ours := range results[0].figures {
		row := r.add(prefix+ours.name, ours.unit, ours.value)
		for _, other := range results[1:] {
			if i := slices.IndexFunc(other.figures, func(f figure) bool { return f.name == ours.name }); i >= 0 {
				row.addBaseline(other.program, other.figures[i].value)
			}
		}
	}
}

func clusterName(nodes int) string {
	if nodes == 1 {
		return "one node"
	}
	return fmt.Sprint(nodes, " nodes")
}
