// Package nodelog writes a node's log and its messages for the operator, as text or JSON. Writes are
// queued, so that a slow disk or reader loses lines instead of blocking the node.
package nodelog
