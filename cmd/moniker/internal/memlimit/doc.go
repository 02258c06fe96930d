// Package memlimit reads the resource limits of the process. It uses them to tune the garbage collector and to set
// the memory budget for clients.
package memlimit
