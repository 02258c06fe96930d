// Package retention works out from the archive which messages expire, and proposes their floors.
//
// # Invariants
//
//   - The leader does it. If its archive is not complete or cannot be written, the first other member
//     with a sound archive does. Two nodes that both do it come to the same floors, and a floor can be
//     applied twice.
//   - A look that finds nothing writes no entry.
//   - No single clock decides. The present is a time that most of the clocks have reached, and the stamp of
//     a message counts only if it fits its neighbours (ageing). In doubt, a message stays longer.
//   - Sizes are counted only while no erased row counts, and a place that has shrunk since is left alone.
//   - The state refuses a floor whose setting or room has changed (fsm.Expire).
package retention
