package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"moniker/test/chaos/sabotage"
	"moniker/test/support/rig"
)

// buildPrograms builds the node program with the planted bug, if any. With -beside it also builds the previous
// release's node program, which has no planted bug.
func (h *harness) buildPrograms(ctx context.Context, bug sabotage.Bug) error {
	source, err := sabotage.ModuleDir()
	if err != nil {
		return fmt.Errorf("run this in moniker's source folder: %w", err)
	}
	h.program, err = h.buildNode(ctx, source, h.dir, bug)
	if err != nil || h.beside == "" {
		return err
	}
	previous := filepath.Join(h.dir, "previous")
	if err := exportRevision(ctx, source, h.beside, previous); err != nil {
		return err
	}
	h.previousProgram, err = h.buildNode(ctx, previous, previous, sabotage.Bug{})
	return err
}

// buildNode builds the node program of the module in source, and returns its path in dir.
func (h *harness) buildNode(ctx context.Context, source, dir string, bug sabotage.Bug) (string, error) {
	overlay, err := bug.Overlay(source, dir)
	if err != nil {
		return "", err
	}
	flags := slices.Concat([]string{"-overlay", overlay}, h.buildFlags)
	if h.race {
		flags = append(flags, "-race")
	}
	program := filepath.Join(dir, "node")
	return program, rig.BuildIn(ctx, source, program, "moniker/test/chaos/node", flags...)
}

// exportRevision writes the files of a git revision into the new directory dir.
func exportRevision(ctx context.Context, repository, revision, dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	archive := dir + ".tar"
	out, err := exec.CommandContext(ctx, "git", "-C", repository, "archive", "-o", archive, "--end-of-options", revision).CombinedOutput()
	if err != nil {
		return fmt.Errorf("read revision %s, which a shallow clone gets with git fetch --unshallow: %w\n%s", revision, err, out)
	}
	out, err = exec.CommandContext(ctx, "tar", "-x", "-f", archive, "-C", dir).CombinedOutput()
	if err != nil {
		return fmt.Errorf("unpack revision %s: %w\n%s", revision, err, out)
	}
	return nil
}
