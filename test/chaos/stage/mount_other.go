//go:build !linux

package stage

import "errors"

var errNoMount = errors.New("mounting a file system for each node requires Linux")

func mountSmallFilesystem(string) error { return errNoMount }
func makeDisk(string) error             { return errNoMount }
func mountDisk(string, string) error    { return errNoMount }
func cutPower(string) error             { return errNoMount }
func unmount(string, bool) error        { return nil }
func fillDisk(string) error             { return errNoMount }
