package host

import (
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// Follower gives a program old messages and then live events, so that no message is missing or repeated. If the feed
// loses events, a backlog has the messages among them.
type Follower struct {
	reader    *Reader
	selection Selection // of its backlogs; it does not narrow the events
	backlog   *Backlog  // comes before the events of the reader; nil if there is none
	skipped   bool      // the feed has lost events, and no update has reported that
}

// Update is a page of old messages, or the next events.
type Update struct {
	Page
	Old    bool          // it is a page
	Events []*turn.Event // as in Batch

	Skipped bool // this page and the following ones stand in for events that the feed has lost
	Lost    int  // how many those are, if that is known
}

// Follow returns a follower that begins with the last messages of a selection.
func (r *Reader) Follow(s Selection, last int) *Follower {
	f := &Follower{reader: r, selection: s}
	f.catchUp(s.After, last)
	return f
}

// FollowAfter returns a follower of all places that begins after an event which the client has seen, on any node.
func (r *Reader) FollowAfter(after id.Event) *Follower {
	f := &Follower{reader: r, skipped: !r.Resume(after)}
	if f.skipped {
		f.catchUp(after, All)
	}
	return f
}

// catchUp begins a backlog, and moves the reader to its end.
func (f *Follower) catchUp(after id.Event, last int) {
	f.selection.After = after
	f.backlog = f.reader.user.client.OpenBacklog(f.selection, last)
	f.reader.Seek(f.backlog.end)
}

// Live reports whether the follower has no old messages left to read.
func (f *Follower) Live() bool { return f.backlog == nil }

// Next returns the next update, which may be empty. It reports false if there is nothing to read for now. The error
// is ErrClosed.
func (f *Follower) Next() (u Update, more bool, err error) {
	if f.Live() {
		batch, more := f.reader.Next(f.reader.Head())
		if batch.Lost == 0 {
			return Update{Events: batch.Events}, more, nil
		}
		u.Lost, f.skipped = batch.Lost, true
		f.catchUp(batch.After, All)
	}
	u.Old, u.Skipped = true, f.skipped
	f.skipped = false
	u.Page, err = f.backlog.Next()
	if f.backlog.Done() {
		f.backlog = nil
	}
	return u, true, err
}
