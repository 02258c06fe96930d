// Package monitor reports a node's condition through metrics, health probes, the status page and systemd.
//
// An Exporter serves the metrics at /metrics, and the other pages beside them. There is no authentication. The number
// and the duration of connections are limited, so that scrapers cannot slow the node down. Idle or slow connections do
// not block other clients. A PROXY protocol header before a request is skipped, because some load balancers send one
// with their health checks.
//
// The status page is self-contained HTML without scripts, and reloads every two seconds. It never shows users'
// addresses, keys or messages, because anyone who can reach the metrics port can read it. It shows nicknames only if an
// operator enables the page.names setting.
package monitor
