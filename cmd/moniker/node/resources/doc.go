// Package resources measures what a node may use: the space on its disks, and the limits of its process. It uses the
// limits to tune the garbage collector and to set the memory budget for clients.
//
// A process lets garbage grow in proportion to its allocation rate, to between one and four times the memory in use.
// A chat therefore needs little memory, and a replay or a restore is not slowed down. Garbage is limited to 256 MiB or
// half of the memory in use, whichever is more. While a crowd logs in, the limit is half of the memory in use.
// If a burst leaves over twice the permitted garbage behind, the process returns it to the OS a few seconds later.
//
// Under a cgroup limit or `ulimit -d`, the node collects at half of the limit, or at 1.5 times the memory in use if
// that is more. Setting GOGC disables the tuning.
package resources
