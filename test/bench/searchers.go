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
	searchTime      = 2 * time.Second // after which /search begins no further page
)

// searchUser asks an archive for one user, until a context ends.
type searchUser struct {
	ctx  context.Context
	who  id.Identity
	from selector
}

// Select implements selector.
func (u searchUser) Select(_ context.Context, q archival.Query) (archival.Page, error) {
	q.For = u.who
	return u.from.Select(u.ctx, q)
}

// measureSearchers measures one user's search for the oldest message, alone and while other users search without a pause.
// Their word is too short for the index, and their room has 3 MB of text that is slow to fold.
func measureSearchers(b *bench) error {
	if err := b.generate(); err != nil {
		return err
	}
	return b.withCopy(func(c *copied) error {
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
		calm, _, err := searchOldest(c, 0)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(context.Background())
		var crowd sync.WaitGroup
		errs := make([]error, costlySearchers)
		for i := range errs {
			crowd.Go(func() {
				for errs[i] == nil {
					_, errs[i] = question{room: costlyRoom, words: []string{"zz"}}.ask(searchUser{ctx, generatedAuthor(i), c})
				}
				if ctx.Err() != nil {
					errs[i] = nil
				}
			})
		}
		took, missed, err := searchOldest(c, b.length/3)
		cancel()
		crowd.Wait()
		b.add(fmt.Sprintf("%d messages: a rare word while %d users search, p50", b.messages, costlySearchers), "ms", percentile(took, 50)).
			beside("alone", percentile(calm, 50))
		b.add("the slowest of those searches", "ms", percentile(took, 100)).beside("limit", millis(searchTime))
		b.add(fmt.Sprintf("searches that miss, of %d", len(took)), "searches", float64(missed))
		return errors.Join(append(errs, err)...)
	})
}

// searchOldest searches for the rare word ten times, each after a pause. It returns the milliseconds of each search, and
// how many have not found the word in time.
func searchOldest(from selector, pause time.Duration) (took []float64, missed int, err error) {
	who := id.Identity(fmt.Sprint("every ", pause)) // the searches with another pause are not charged to this user
	for range 10 {
		<-time.After(pause)
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), searchTime)
		found, err := question{room: noisyRoom, words: []string{rareWord}}.ask(searchUser{ctx, who, from})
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
