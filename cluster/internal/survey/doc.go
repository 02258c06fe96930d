// Package survey asks the other nodes how they are: for an operator who wants the Status, and every few
// seconds to measure their speed, their clocks and their lag. It logs what is slow, a wrong clock, and
// other clusters that share an address with this one.
//
// # Invariants
//
//   - A survey needs no leader and no majority, and ends within a time-out. It guesses nothing: each
//     field of NodeStatus has a value for "not known".
//   - It changes nothing in the cluster. Other clusters cannot be authenticated, so they cause only
//     warnings.
//   - A trouble that lasts or comes back is logged rarely (see base.Trouble).
package survey
