// Package survey collects status reports from the other nodes. It does so on demand for an operator's Status, and
// every few seconds to measure the nodes' latency, clock offset and lag. It logs slow disks and links, a wrong clock,
// and other clusters that share an address with this cluster. It also keeps what each node has said about its pushes.
//
// # Invariants
//
//   - A survey needs neither a leader nor a majority, and finishes within a timeout. It never guesses, so each field
//     of NodeStatus has a value that means "unknown".
//   - A survey changes nothing in the cluster. Other clusters cannot be authenticated, so they cause only warnings.
//   - Warnings about persistent or recurring problems are rate-limited (see base.WarningLimiter).
package survey
