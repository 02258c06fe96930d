package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/render"
)

// The goals for reading, in milliseconds.
const (
	pageLimit   = 10
	searchLimit = 100
)

const pageRows = 50 // as /history and /search show

// question is what a user asks an archive about one room.
type question struct {
	what   string
	limit  float64
	room   string
	words  []string
	author int      // from 1; zero for all
	before id.Event // zero for the newest
	until  id.Wall  // likewise
}

// questions returns those for a generated archive of so many messages.
func questions(messages int) (all []question) {
	for _, room := range []string{quietRoom, noisyRoom} {
		for _, q := range []question{
			{what: "the newest page", limit: pageLimit},
			{what: "a page in the middle", limit: pageLimit, before: generatedID(messages / 2)},
			{what: "a page before a date", limit: pageLimit, until: generatedWall(messages / 2)},
			{what: "a rare word", limit: searchLimit, words: []string{rareWord}},
			{what: "a common word", limit: searchLimit, words: []string{commonWord}},
			{what: "a rare and a common word", limit: searchLimit, words: []string{commonWord, rareWord}},
			{what: "a rare Chinese word", limit: searchLimit, words: []string{rareChinese}},
			{what: "a common Chinese word", limit: searchLimit, words: []string{commonChinese}},
			{what: "two Chinese characters, rare", limit: searchLimit, words: []string{rarePair}},
			{what: "two Chinese characters, absent", limit: searchLimit, words: []string{absentPair}},
			{what: "two Chinese characters, common", limit: searchLimit, words: []string{commonPair}},
			{what: "a common word of one author", limit: searchLimit, words: []string{commonWord}, author: authors / 2},
		} {
			q.what, q.room = room+": "+q.what, room
			all = append(all, q)
		}
	}
	return all
}

// selector is an archive, in a node or alone.
type selector interface {
	Select(context.Context, archival.Query) (archival.Page, error)
}

// ask reads pages until it has pageRows messages or there are no more, and returns how many it has.
func (q question) ask(from selector) (found int, err error) {
	query := archival.Query{Spans: []archival.Span{{Place: q.room}}, Before: q.before, Until: q.until, Terms: q.words}
	if q.author > 0 {
		query.Authors, query.Names = []id.Identity{generatedAuthor(q.author)}, []string{userName(q.author)}
	}
	if q.words != nil {
		query.Match = func(r *archival.Row) bool {
			text := render.Fold(r.Text)
			return (q.author == 0 || r.From == query.Authors[0]) &&
				!slices.ContainsFunc(q.words, func(word string) bool { return !strings.Contains(text, word) })
		}
	}
	for {
		query.Limit = pageRows - found
		page, err := from.Select(context.Background(), query)
		found += len(page.Rows)
		if err != nil || found == pageRows || page.Next.IsZero() {
			return found, err
		}
		query = query.Continued(page)
	}
}

// measureSearch measures pages of history and searches on the generated file, in this process.
func measureSearch(b *bench) (err error) {
	if err := b.generate(); err != nil {
		return err
	}
	db, err := openArchive(b.archive)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	plain, err := openPlain(b.archive)
	if err != nil {
		return err
	}
	defer plain.Close()
	b.add(fmt.Sprintf("%d messages: the file", b.messages), "bytes a message", float64(db.Size().FileBytes)/float64(b.messages))
	for _, q := range questions(b.messages) {
		var found, plainFound int
		took, err := alone(b.length/20, func() (err error) { found, err = q.ask(db); return err })
		plainTook, plainErr := alone(b.length/20, func() (err error) { plainFound, err = q.askPlain(plain); return err })
		if err := errors.Join(err, plainErr); err != nil {
			return fmt.Errorf("%s: %w", q.what, err)
		}
		if found != plainFound {
			return fmt.Errorf("%s: the archive finds %d messages, and plain SQLite %d", q.what, found, plainFound)
		}
		b.add(q.what+", p50", "ms", took).beside(plainSQLite, plainTook).beside("limit", q.limit)
	}
	return nil
}
