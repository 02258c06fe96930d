// Package nodekeys creates the keys of a new cluster, and holds the SSH host keys of a running node.
package nodekeys
