package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

const (
	costlySearchers = 40
	costlyRoom      = "#kana"
	searchTimeLimit = 2 * time.Second // time after which the /search command stops fetching result pages
)

// userQuerier runs archive queries on behalf of one user, with a fixed context.
type userQuerier struct {
	ctx     context.Context
	who     id.Identity
	querier archiveQuerier
}

// Select implements archiveQuerier.
func (u userQuerier) Select(_ context.Context, q archival.Query) (archival.Page, error) {
	q.For = u.who
	return u.querier.Select(u.ctx, q)
}

// measureSearchContention measures how long one user's search for the oldest message takes, first without load and
// then while other users run expensive searches continuously. The expensive searches use a word that is too short for
// the index. They scan a room with 3 MB of text that is slow to normalize for matching.
func measureSearchContention(b *bench) error {
	if err := b.generateArchive(); err != nil {
		return err
	}
	return b.withArchiveCopy(func(c *archiveCopy) error {
		rows := make([]archival.Row, 250)
		for i := range rows {
			c.entries++
			rows[i] = generatedRow(c.entries)
			rows[i].Place = costlyRoom
			rows[i].Text = strings.Repeat("ｶﾞ", 1990)
		}
		if err := c.write(archival.Batch{Rows: rows}); err != nil {
			return err
		}
		uncontended, _, err := searchForOldestMessage(c, 0)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(context.Background())
		var crowd sync.WaitGroup
		errs := make([]error, costlySearchers)
		for i := range errs {
			crowd.Go(func() {
				for errs[i] == nil {
					_, errs[i] = searchCase{room: costlyRoom, words: []string{"zz"}}.run(userQuerier{ctx, generatedAuthor(i), c})
				}
				if ctx.Err() != nil {
					errs[i] = nil
				}
			})
		}
		took, missed, err := searchForOldestMessage(c, b.duration/3)
		cancel()
		crowd.Wait()
		b.add(fmt.Sprintf("%d messages: a rare word while %d users search, p50", b.messages, costlySearchers), "ms", percentile(took, 50)).
			withBaseline("alone", percentile(uncontended, 50))
		b.add("the slowest of those searches", "ms", percentile(took, 100)).withBaseline("limit", millis(searchTimeLimit))
		b.add(fmt.Sprintf("searches that miss, of %d", len(took)), "searches", float64(missed))
		return errors.Join(append(errs, err)...)
	})
}

// searchForOldestMessage searches for the rare word ten times, each after a pause. It returns the duration of each
// search in milliseconds, and the number of searches that did not find the word in time.
func searchForOldestMessage(querier archiveQuerier, pause time.Duration) (took []float64, missed int, err error) {
	who := id.Identity(fmt.Sprint("every ", pause)) // use one identity per pause value, so that searches from an earlier call are not charged to this user
	for range 10 {
		<-time.After(pause)
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), searchTimeLimit)
		found, err := searchCase{room: noisyRoom, words: []string{rareWord}}.run(userQuerier{ctx, who, querier})
		cancel()
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return nil, 0, err
		}
		if err != nil || found == 0 {
			missed++
		}
		took = append(took, millis(time.Since(began)))
	}
	return took, missed, nil
}
