//go:build !linux

package main

// runInMountNamespace does nothing, because only Linux has mount namespaces.
func runInMountNamespace() (exit int, done bool) { return 0, false }

func canMount() bool { return false }
