// Package overssh tests package session through an SSH server. Package fronttest says why these tests have a directory
// of their own.
package overssh
