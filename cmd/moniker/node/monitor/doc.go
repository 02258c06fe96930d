// Package monitor reports a node's condition through metrics, health probes, the status page and systemd.
package monitor
