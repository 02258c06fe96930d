//go:build !linux

package rig

import "os/exec"

// killOnParentExit does nothing, because only Linux can end a process with its parent.
func killOnParentExit(*exec.Cmd) {}
