// Package diskspace measures the disks that hold a node's data.
package diskspace
