package exec

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/record"
)

const searchHelp = `QUERY has words, "phrases in quotes" and the filters from:NAME, in:#ROOM, in:@NAME, before:, after: and on:.
Without in:, all your rooms and conversations are searched. Write -- before a word that begins with -.
Dates such as 2026-03-05, 2026-03, today, yesterday, mon or 2d are in the zone that you have /set. Times are shown in UTC.`

// hitsPerPage bounds the work of search between two checks of its client's rights.
const hitsPerPage = 1000

// maxHits bounds the memory of one search, which keeps the ids of its hits until it has the oldest.
const maxHits = 100_000

// searching is one run of search.
type searching struct {
	reading
	finder search.Finder
	before record.ID
}

func (c command) search() int {
	c.args = search.Split(c.text)
	s := searching{reading: reading{c: c, last: search.PageHits}, finder: search.Finder{Reader: c.Client.Past()}}
	if len(c.args) > maxArgs {
		return c.misused("the command has too many words.")
	}
	before := ""
	args, exit, ok := c.options(func(f *pflag.FlagSet) {
		f.VarP((*amount.NumberFlag)(&s.last), "lines", "n", "show the last `N` messages that match")
		f.StringVar(&before, "before", "", "search only the messages before the event `ID`, as --json shows it")
		f.BoolVar(&s.json, "json", false, "print one JSON object a line")
	}, 1, maxArgs)
	if !ok {
		return exit
	}
	if err := c.readID(&s.before, before); err != nil {
		return c.misused("%v", err)
	}
	if s.last < 1 {
		return c.misused("-n takes a number of messages.")
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	var noPlace error
	typed, _ := search.CutAll(strings.Join(args, " "))
	q, err := search.Parse(typed, c.Client.Now(), func(typed string) (place string, _ error) {
		place, noPlace = placeOf(c.Client.Actor().PlaceToRead(typed))
		return place, noPlace
	})
	switch {
	case err != nil && errors.Is(err, noPlace):
		return c.exit(noPlace)
	case err != nil:
		return c.misused("%v", err)
	}
	page, err := s.find(q)
	if err == nil {
		err = s.show(q, page)
	}
	return c.exit(err)
}

// find returns as many hits as were asked for, as one page. Each page of the finder counts as a read in the
// rate limit.
func (s *searching) find(q search.Query) (search.Page, error) {
	var hits []past.Ref
	var missing past.Missing
	for before, most := id.Event(s.before), min(s.last, maxHits); ; {
		page := s.finder.Find([]search.Query{q}, before, min(most-len(hits), hitsPerPage))
		hits = append(hits, page.Hits...)
		missing.Add(page.Missing)
		if len(hits) == most || !page.More() {
			page.Hits, page.Missing = hits, missing
			return page, nil
		}
		if s.c.ctx.Err() != nil { // Throttle notices that only while it waits
			return page, host.ErrUnsent
		}
		if err := s.c.Client.Throttle(s.c.ctx, host.Read); err != nil {
			return page, err
		}
		before = page.Next
	}
}

// show prints the hits, oldest first, and on stderr how far back the search has looked. It reads the texts a
// page at a time, because a client can take hours to read.
func (s *searching) show(q search.Query, page search.Page) error {
	clock := func(at id.Wall) string { return fsmtime.ToTime(at).UTC().Format(time.DateTime) }
	reader := search.Reader{Lang: s.c.Client.Lang(), Now: s.c.Host.Now().UTC(), Clock: clock, Title: s.finder.Title}
	reported := false
	report := func(m past.Missing) error {
		if why := reader.Explain(m); why != nil && !reported {
			reported = m.Unavailable != nil
			return s.notify(notice{Event: record.Skipped, Incomplete: m.Flags().Incomplete, says: why})
		}
		return nil
	}
	if err := report(page.Missing); err != nil {
		return err
	}
	slices.Reverse(page.Hits)
	for hits := page.Hits; len(hits) > 0; {
		found, done, missing := s.finder.ReadFirst(q, hits)
		hits = hits[done:]
		if err := report(missing); err != nil {
			return err
		}
		var out []byte
		for _, m := range found {
			e := s.c.Client.Quoted(m.Place, record.OfMessage(m.Place, m.Message))
			if s.json {
				out = appendJSON(out, e)
			} else { // the place follows the time
				line := logLine(e)
				out = fmt.Appendf(out, "%s %s%s", line[:len(time.DateTime)], reader.Title(m.Place), line[len(time.DateTime):])
			}
		}
		if why := s.c.Client.NotAllowed(); why != "" {
			s.c.Cancel(exclusion(why))
			return errors.New(why)
		}
		if err := s.write(out); err != nil {
			return err
		}
	}
	if q.Doubt != nil {
		fmt.Fprintf(s.c.Err, "moniker: %s\n", q.Doubt.In(reader.Lang))
	}
	if len(page.Hits) == 0 {
		fmt.Fprintf(s.c.Err, "moniker: %s\n", q.NothingFound(reader.Lang))
	}
	if text := reader.Searched(q, page); text != "" {
		fmt.Fprintf(s.c.Err, "moniker: %s\n", text)
	}
	if page.More() {
		fmt.Fprintf(s.c.Err, "  %s\n", reader.Lang.Text("For older ones, add --before %s", record.ID(page.Next)))
	}
	return nil
}
