// Package resources measures what a node may use: the space on its disks, and the limits of its process. It uses the
// limits to tune the garbage collector and to set the memory budget for clients.
//
// To save CPU, a node lets garbage grow to four times the memory in use, up to 256 MiB. With more than 512 MiB in use,
// garbage may grow to half of the memory in use. Under a cgroup limit or `ulimit -d`, the node collects at half of
// the limit, or at 1.5 times the memory in use if that is more.
//
// A node counts as idle after 10 to 20 seconds with no collection and at most one message a second. An idle node
// returns its garbage to the OS if the garbage exceeds a fifth of the memory in use. Setting GOGC disables the tuning.
package resources
