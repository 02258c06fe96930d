// Package retention works out from the archive which messages expire, and proposes their floors.
//
// # Invariants
//
//   - The leader does it, from the rows that it has stored, so a full disk does not stop it. A gap that
//     stays does not stop the ages, but the size is unknown until it is closed. A floor can be applied twice.
//   - A look that finds nothing writes no entry.
//   - The present is a time that most of the clocks have reached (steadyClock if there is one). The stamp of
//     a message counts only if it fits its neighbours (ageing). In doubt, a message stays longer.
//   - Sizes are counted only while no erased row counts, and a place that has shrunk since is left alone.
//   - The state refuses a floor whose setting or room has changed (fsm.Expire).
package retention
