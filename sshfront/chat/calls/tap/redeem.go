package tap

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/wakeup"
)

const (
	ticketLife = 12 * id.Hour // from the call

	maxBatch   = 256
	retryPause = time.Second

	// A phone gets at most two pushes of calls a minute. A user who signs other tickets must not fill the log faster.
	tapInterval = time.Minute / (2 * MaxCalls)
	tapBurst    = 60

	// Checking a batch tries every push topic, and may read the archive. A pause after each batch keeps that to about a
	// fifth of a core.
	batchPauseFactor = 4
	minBatchPause    = 20 * time.Millisecond
	maxBatchPause    = 5 * time.Second
)

// redeemer turns tickets into commands.
type redeemer struct {
	cluster Cluster
	archive chathistory.Archive
	logger  hclog.Logger

	limiters        map[id.Identity]*rate.Limiter
	archiveWarnings rate.Sometimes
}

func newRedeemer(c Config) *redeemer {
	return &redeemer{
		cluster: c.Cluster, archive: c.Archive, logger: c.Logger,
		limiters: map[id.Identity]*rate.Limiter{}, archiveWarnings: rate.Sometimes{Interval: time.Minute},
	}
}

// signedTicket is a ticket with the user whose push topic has signed it.
type signedTicket struct {
	ticket
	user profile.Row
}

// run redeems tickets until ctx ends. It takes all waiting tickets together, because those of one call differ only in
// their MAC, so that one search finds all their users.
func (r *redeemer) run(ctx context.Context, queue <-chan ticket) {
	for {
		batch := receiveBatch(ctx, queue)
		// A stale state may lack the call or the user's push topic. Without a majority, the tickets wait here.
		if !retry(ctx, r.cluster.Read) {
			return
		}
		began := time.Now()
		taps := r.findTaps(ctx, r.findSigners(ctx, batch))
		pause := max(minBatchPause, batchPauseFactor*time.Since(began))
		r.propose(ctx, taps)
		wakeup.Sleep(ctx, min(pause, maxBatchPause))
	}
}

// receiveBatch waits for a ticket or the end of ctx, and returns the waiting tickets.
func receiveBatch(ctx context.Context, queue <-chan ticket) map[ticket]bool {
	batch := map[ticket]bool{}
	select {
	case t := <-queue:
		batch[t] = true
	case <-ctx.Done():
	}
	for range len(queue) {
		batch[<-queue] = true
	}
	return batch
}

// findSigners returns the tickets that have the MAC of some user. It reads the profiles in groups, so that it does not
// lock the state for long.
func (r *redeemer) findSigners(ctx context.Context, batch map[ticket]bool) (signed []signedTicket) {
	lists := map[string]bool{}
	for t := range batch {
		lists[t.calls] = true
	}
	for group := 0; group < lease.Groups && ctx.Err() == nil; group++ {
		users := fsm.Query(r.cluster.View, func(st *fsm.State) []profile.Row { return st.Profiles().WithPushTopic(group) })
		for _, user := range users {
			s := newSigner(user.PushTopic)
			for calls := range lists {
				if t := s.sign(calls); batch[t] {
					signed = append(signed, signedTicket{t, user})
				}
			}
		}
	}
	return signed
}

// findTaps returns the commands that are valid, new to the state, and within their user's rate limit.
func (r *redeemer) findTaps(ctx context.Context, signed []signedTicket) (taps []fsm.Tap) {
	var missing chathistory.Missing
	for _, t := range signed {
		if ctx.Err() != nil {
			return nil
		}
		var refs []chathistory.Ref
		for _, call := range t.ids() {
			refs = append(refs, chathistory.Ref{ID: call})
		}
		reader := chathistory.Reader{View: r.cluster.View, Archive: r.archive, Who: t.user.ID}
		rows, unread := reader.SkipArchiveIfUnavailable(missing).Get(refs...)
		missing.Add(unread)
		for _, row := range rows {
			if c, isNew := r.tapFor(t.user, row); isNew && r.admit(c.Who) {
				taps = append(taps, c)
			}
		}
	}
	if missing.Unavailable != nil {
		r.archiveWarnings.Do(func() {
			r.logger.Warn("cannot accept taps for older calls: the archive is unavailable", "error", missing.Unavailable)
		})
	}
	return taps
}

// tapFor returns a user's tap for a message that the user may read, and reports whether it is valid and new. Users know
// their own push topic, so they can sign the ID of any message.
func (r *redeemer) tapFor(user profile.Row, row archival.Row) (c fsm.Tap, isNew bool) {
	c = fsm.Tap{Who: user.ID, Topic: user.PushTopic, Place: row.Place, Call: row.ID}
	var rule mention.Rule
	r.cluster.View(func(st *fsm.State) {
		isRecentCall := row.Call && id.Duration(st.Clock()-row.Wall) <= ticketLife
		isNew = isRecentCall && st.MayTap(c) && !st.HasTapped(c.Who, c.Call)
		rule = mention.NewRuleForOwner(r.cluster.View, st, user.ID)
	})
	return c, isNew && rule.Classify(row.Place, &row.Message) == mention.ForUser
}

// admit applies a user's rate limit to one tap.
func (r *redeemer) admit(who id.Identity) bool {
	if r.limiters[who] == nil {
		r.limiters[who] = rate.NewLimiter(rate.Every(tapInterval), tapBurst)
	}
	return r.limiters[who].Allow()
}

// propose returns when each tap has an answer, or ctx ends. A refusal is an answer too.
func (r *redeemer) propose(ctx context.Context, taps []fsm.Tap) {
	var proposing sync.WaitGroup
	defer proposing.Wait()
	for _, c := range taps {
		proposing.Go(func() {
			retry(ctx, func(ctx context.Context) error {
				_, err := r.cluster.Propose(ctx, c)
				return err
			})
		})
	}
}

// retry calls try until it succeeds, and reports false if ctx ends first.
func retry(ctx context.Context, try func(context.Context) error) bool {
	for ctx.Err() == nil {
		if try(ctx) == nil {
			return true
		}
		wakeup.Sleep(ctx, retryPause)
	}
	return false
}
