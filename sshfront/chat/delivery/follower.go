package delivery

import (
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// Follower delivers history and then live events to an exec command or bot, without missing or repeating a message.
// If the feed loses events, the follower recovers the lost messages from the history.
type Follower struct {
	reader    *Reader
	selection Selection // filters the history, but not the live events
	backlog   *Backlog  // history to deliver before live events; may be nil
	skipped   bool      // the feed has lost events, and no Update has reported the loss yet
}

// Update is either a page of history or a batch of live events.
type Update struct {
	Page
	IsHistory bool          // the update is a page of history
	Events    []*turn.Event // live events, see Batch.Events

	Skipped bool // this page and the following ones replace events that the feed has lost
	Lost    int  // number of lost events, if known
}

// Follow returns a follower that begins with the last messages of a selection.
func (r *Reader) Follow(s Selection, last int) *Follower {
	f := &Follower{reader: r, selection: s}
	f.catchUp(s.After, last)
	return f
}

// FollowAfter returns a follower for all of the user's places that starts after the given event. The client may have
// received that event from any node.
func (r *Reader) FollowAfter(after id.Event) *Follower {
	f := &Follower{reader: r, skipped: !r.Resume(after)}
	if f.skipped {
		f.catchUp(after, AllMessages)
	}
	return f
}

// catchUp opens a backlog of missed messages, and positions the reader of live events just after that backlog.
func (f *Follower) catchUp(after id.Event, last int) {
	f.selection.After = after
	f.backlog = f.reader.sub.session.Recipient().OpenBacklog(f.selection, last)
	f.reader.Seek(f.backlog.end)
}

// Live reports whether the follower has finished reading the history.
func (f *Follower) Live() bool { return f.backlog == nil }

// Next returns the next update, which may be empty. It returns false if there is currently nothing to read. The only
// possible error is ErrAccessDenied.
func (f *Follower) Next() (u Update, more bool, err error) {
	if f.Live() {
		batch, more := f.reader.Next(f.reader.Head())
		if batch.Lost == 0 {
			return Update{Events: batch.Events}, more, nil
		}
		u.Lost, f.skipped = batch.Lost, true
		f.catchUp(batch.LastBeforeLoss, AllMessages)
	}
	u.IsHistory, u.Skipped = true, f.skipped
	f.skipped = false
	u.Page, err = f.backlog.Next()
	if f.backlog.Done() {
		f.backlog = nil
	}
	return u, true, err
}
