// Package memlimit reads the resource limits of the process, and derives the garbage collector's pace and
// the memory budget for clients from them.
package memlimit
