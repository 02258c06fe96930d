package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/text/match"
)

// Target read latencies, in milliseconds.
const (
	pageLatencyGoal   = 10
	searchLatencyGoal = 100
)

const pageRows = 50 // the page size of /history and /search

// searchCase is a history or search query for one room of the archive.
type searchCase struct {
	name        string
	latencyGoal float64
	room        string
	words       []string
	author      int      // number of the author, starting at 1; zero matches all authors
	before      id.Event // upper bound on the message ID; zero means no bound
	until       id.Wall  // upper bound on the message time; zero means no bound
}

// searchCases returns the queries to measure on a generated archive with the given number of messages.
func searchCases(messages int) (all []searchCase) {
	for _, room := range []string{quietRoom, noisyRoom} {
		for _, q := range []searchCase{
			{name: "the newest page", latencyGoal: pageLatencyGoal},
			{name: "a page in the middle", latencyGoal: pageLatencyGoal, before: generatedID(messages / 2)},
			{name: "a page before a date", latencyGoal: pageLatencyGoal, until: generatedTimestamp(messages / 2)},
			{name: "a rare word", latencyGoal: searchLatencyGoal, words: []string{rareWord}},
			{name: "a common word", latencyGoal: searchLatencyGoal, words: []string{commonWord}},
			{name: "a rare and a common word", latencyGoal: searchLatencyGoal, words: []string{commonWord, rareWord}},
			{name: "a rare Chinese word", latencyGoal: searchLatencyGoal, words: []string{rareChinese}},
			{name: "a common Chinese word", latencyGoal: searchLatencyGoal, words: []string{commonChinese}},
			{name: "two Chinese characters, rare", latencyGoal: searchLatencyGoal, words: []string{rarePair}},
			{name: "two Chinese characters, absent", latencyGoal: searchLatencyGoal, words: []string{absentPair}},
			{name: "two Chinese characters, common", latencyGoal: searchLatencyGoal, words: []string{commonPair}},
			{name: "a common word of one author", latencyGoal: searchLatencyGoal, words: []string{commonWord}, author: authors / 2},
		} {
			q.name, q.room = room+": "+q.name, room
			all = append(all, q)
		}
	}
	return all
}

// archiveQuerier is the query interface shared by a node's archive and a standalone archive database.
type archiveQuerier interface {
	Select(context.Context, archival.Query) (archival.Page, error)
}

// run reads result pages until it has pageRows messages or the results are exhausted. It returns the number of
// messages found.
func (c searchCase) run(querier archiveQuerier) (found int, err error) {
	query := archival.Query{Spans: []archival.Span{{Place: c.room}}, Before: c.before, Until: c.until, Terms: c.words}
	if c.author > 0 {
		query.Authors, query.Nicks = []id.Identity{generatedAuthor(c.author)}, []string{userName(c.author)}
	}
	if c.words != nil {
		query.Match = func(r *archival.Row) bool {
			text := match.Fold(r.Text)
			return (c.author == 0 || r.From == query.Authors[0]) &&
				!slices.ContainsFunc(c.words, func(word string) bool { return !strings.Contains(text, word) })
		}
	}
	for {
		query.Limit = pageRows - found
		page, err := querier.Select(context.Background(), query)
		found += len(page.Rows)
		if err != nil || found == pageRows || page.Next.IsZero() {
			return found, err
		}
		query = query.Continued(page)
	}
}

// measureSearch measures the latency of history and search queries on the generated archive. The queries run in this
// process.
func measureSearch(b *bench) (err error) {
	if err := b.generateArchive(); err != nil {
		return err
	}
	db, err := openArchive(b.archiveDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	plain, err := openPlainSQLite(b.archiveDir)
	if err != nil {
		return err
	}
	defer plain.Close()
	b.add(fmt.Sprintf("%d messages: the file", b.messages), "bytes a message", float64(db.Size().FileBytes)/float64(b.messages))
	for _, q := range searchCases(b.messages) {
		var found, plainFound int
		took, err := measureLatency(b.duration/20, func() (err error) { found, err = q.run(db); return err })
		plainTook, plainErr := measureLatency(b.duration/20, func() (err error) { plainFound, err = q.runPlainSQL(plain); return err })
		if err := errors.Join(err, plainErr); err != nil {
			return fmt.Errorf("%s: %w", q.name, err)
		}
		if found != plainFound {
			return fmt.Errorf("%s: the archive finds %d messages, and plain SQLite %d", q.name, found, plainFound)
		}
		b.add(q.name+", p50", "ms", took).withBaseline(plainSQLite, plainTook).withBaseline("limit", q.latencyGoal)
	}
	return nil
}
