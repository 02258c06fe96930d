package line

import "slices"

const (
	maxUndo      = 50
	maxUndoBytes = 32 << 10 // maximum total size of the replaced text that the undo log stores
	maxUndoRun   = 20       // maximum number of typed characters that one undo reverts
)

// undoLog holds the most recent changes to the draft, oldest first. It stores only the text that each change
// replaced, so the cost of recording a key press does not grow with the length of the draft.
type undoLog struct {
	changes []draftChange
	bytes   int
	run     int // number of characters typed in the newest change
	next    int // a character typed at this draft offset is merged into the newest change
}

// draftChange is one undoable edit. It records the old text that draft[at:at+n] replaced.
type draftChange struct {
	at, n  int
	old    string
	cursor int // cursor position before the change
}

// recordTyped records in the undo log that the given number of bytes is about to be inserted at the cursor. The bytes
// extend the newest change if they directly follow its text. A paste is one change, however long it is.
func (e *Editor) recordTyped(size int) {
	u := &e.undoLog
	if u.run == 0 || u.next != e.cursor || (u.run == maxUndoRun && !e.dec.paste) {
		u.add(draftChange{at: e.cursor, cursor: e.cursor})
	}
	u.changes[len(u.changes)-1].n += size
	u.run = min(u.run+1, maxUndoRun)
	u.next = e.cursor + size
}

// add appends a change and drops the oldest ones if there are too many.
func (u *undoLog) add(c draftChange) {
	u.changes, u.run = append(u.changes, c), 0
	u.bytes += len(c.old)
	for len(u.changes) > maxUndo || u.bytes > maxUndoBytes {
		u.bytes -= len(u.changes[0].old)
		u.changes[0] = draftChange{}
		u.changes = u.changes[1:]
	}
}

// undo reverts the last change.
func (e *Editor) undo() {
	u := &e.undoLog
	n := len(u.changes) - 1
	if n < 0 {
		return
	}
	c := u.changes[n]
	u.changes[n] = draftChange{}
	u.changes = u.changes[:n]
	u.run = 0
	u.bytes -= len(c.old)
	if len(e.draft)-c.n+len(c.old) > e.limit {
		*u = undoLog{} // discard the undo log, because the restored draft would exceed a size limit that SetLimit has since lowered
		return
	}
	e.draft = slices.Replace(e.draft, c.at, c.at+c.n, []byte(c.old)...)
	e.cursor, e.overflowed = c.cursor, false
	e.screen.markDirty(changed)
}
