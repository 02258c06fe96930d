// Package nodelog writes a node's log and its messages for the operator, as text or JSON. Writes are queued. If the
// disk or the process that reads the output is too slow, lines are dropped so that the node does not block.
package nodelog
