// Package retention determines which archived messages have expired, and proposes low watermarks (fsm.Watermark) that
// erase them.
//
// # Invariants
//
//   - The leader computes the watermarks from the rows that it has already stored, so a full disk does not stop
//     retention. A persistent gap does not stop age-based retention, but size-based retention waits until the gap is
//     closed. Applying a watermark is idempotent.
//   - A pass that finds no expired messages writes no log entry.
//   - The current time is a time that a majority of the clocks have reached. A single node uses steadyClock. A
//     message's timestamp is trusted only if it is consistent with its neighbors (see ageScanner). When in doubt, a
//     message is kept longer.
//   - Sizes are used only when they include no erased rows. A place that has shrunk since it was measured is skipped.
//   - The state machine rejects a watermark if the setting or room that it was computed for has changed (see
//     fsm.Expire).
package retention
