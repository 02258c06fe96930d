package exec

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/text/width"

	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/limit/ratelimit"
	"moniker/sshfront/slash"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

// beginRead waits until a read is allowed, and warns the user if the result may be stale.
func (c command) beginRead() error {
	if err := c.Client.Throttle(c.ctx, ratelimit.Read); err != nil {
		return err
	}
	c.warnIfStale()
	return nil
}

func (c command) warnIfStale() {
	if text := c.Host.CutOffIn(c.Client.Lang()); text != "" {
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("%s. This is what it knew before.", text))
	}
}

// printTable prints a table. Its width is limited only if the client has a terminal.
func (c command) printTable(columns []render.Column, rows [][]string) int {
	_, _ = c.Out.Write([]byte(render.Table{Columns: columns, Rows: rows}.Text(c.Width, false)))
	return exitDone
}

// who lists the nicknames that are in use, in byte order.
func (c command) who() int {
	array, lines := false, false
	_, exit, ok := c.parseOptions(func(f *pflag.FlagSet) {
		f.BoolVar(&array, "json", false, "print one JSON array")
		f.BoolVar(&lines, "jsonl", false, "print one JSON object a line")
	}, 0, 0)
	if !ok {
		return exit
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	all := c.Client.Actor().Users(lookup.OnlineNicks(c.Host.View, nil))
	switch {
	case array:
		return c.exitStatusAfterWrite(c.writeJSON(all))
	case lines:
		return c.printJSONLines(len(all), func(i int) any { return all[i] })
	}
	var rows [][]string
	for _, u := range all {
		nodes := ""
		for i, s := range u.Sessions {
			if i > 0 {
				nodes += ", "
			}
			nodes += s.Node
		}
		away := "-"
		if u.Away != nil {
			away = render.Ago(time.Duration(*u.Away) * time.Millisecond)
		}
		since := fsmtime.ToTime(id.Wall(u.Sessions[0].Since)).UTC().Format(time.TimeOnly)
		name := u.Nick
		if u.Bot {
			name += " (bot)"
		}
		rows = append(rows, []string{name, since, nodes, away})
	}
	return c.printTable([]render.Column{{Title: "NAME"}, {Title: "SINCE (UTC)"}, {Title: "NODES"}, {Title: "AWAY"}}, rows)
}

// members lists the readers of a private room, or the connected members of a public room.
func (c command) members() int {
	asJSON := false
	args, exit, ok := c.parseOptions(func(f *pflag.FlagSet) {
		f.BoolVar(&asJSON, "json", false, "print one JSON object a line")
	}, 1, 1)
	if !ok {
		return exit
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	actor := c.Client.Actor()
	place, err := chat.ParseRoom(args[0])
	if err == nil {
		place, err = placeOrJoinHint(actor.ResolveReadablePlace(place))
	}
	if err != nil {
		return c.refuse("%v", err)
	}
	all := actor.PrivateRoomReaders(place)
	if all == nil {
		for _, u := range actor.Users(actor.ConnectedMembers(place)) {
			all = append(all, record.Reader{Nick: u.Nick, Label: u.Nick, Owner: u.Owner, Status: record.ReaderConnected, Bot: u.Bot})
		}
	}
	if asJSON {
		return c.printJSONLines(len(all), func(i int) any { return all[i] })
	}
	var rows [][]string
	for _, r := range all {
		rows = append(rows, []string{texts.WithGuestOrBotLabel(lang.English, r.Label, r.Owner, r.Bot), r.Status})
	}
	return c.printTable([]render.Column{{Title: "NAME"}, {Title: "STATUS"}}, rows)
}

// rooms lists the rooms that are visible to the user, in byte order.
func (c command) rooms() int {
	asJSON := false
	_, exit, ok := c.parseOptions(func(f *pflag.FlagSet) {
		f.BoolVar(&asJSON, "json", false, "print one JSON object a line")
	}, 0, 0)
	if !ok {
		return exit
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	actor := c.Client.Actor()
	all := actor.Rooms()
	if asJSON {
		actor.Nick = c.Client.DefaultNick()
		counts := actor.CountUnread(nil, nil)
		return c.printJSONLines(len(all), func(i int) any {
			r := all[i].Room
			r.Unread = counts[r.Room].Unread
			r.Mentions = counts[r.Room].ForUser
			r.More = counts[r.Room].IsLowerBound
			return r
		})
	}
	var rows [][]string
	for _, r := range all {
		you := "-"
		if r.Joined {
			you = "in"
		}
		if r.Private {
			you += ", private"
		}
		if r.ReadOnly {
			you += ", read-only"
		}
		rows = append(rows, []string{r.Properties.Name, you, strconv.Itoa(r.Members), strconv.Itoa(r.Connected), r.Topic})
	}
	return c.printTable([]render.Column{
		{Title: "ROOM"}, {Title: "YOU"}, {Title: "PEOPLE", Right: true}, {Title: "CONNECTED", Right: true}, {Title: "TOPIC", Cut: true},
	}, rows)
}

// whois shows the owner of a nickname. The text output is the same as for /whois.
func (c command) whois() int {
	asJSON := false
	args, exit, ok := c.parseOptions(func(f *pflag.FlagSet) {
		f.BoolVar(&asJSON, "json", false, "print one JSON object")
	}, 1, 1)
	if !ok {
		return exit
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	actor := c.Client.Actor()
	if asJSON {
		p, err := actor.Whois(args[0])
		if err != nil {
			return c.refuse("%v", err)
		}
		return c.exitStatusAfterWrite(c.writeJSON(p))
	}
	owned, err := actor.FindNickOrLookAlike(width.Fold.String(args[0]))
	if err != nil {
		return c.refuse("%v", err)
	}
	actor.Lang = lang.English // the output is data, which is never translated
	_, err = fmt.Fprintln(c.Out, slash.Describe(slash.Call{Actor: actor}, owned))
	return c.exitStatusAfterWrite(err)
}

// printJSONLines prints n JSON objects, each on a line.
func (c command) printJSONLines(n int, object func(i int) any) int {
	for i := range n {
		if err := c.writeJSON(object(i)); err != nil {
			return exitRefused
		}
	}
	return exitDone
}

// exitStatusAfterWrite returns the exit status of a command, given the result of writing its output. A write error is
// not reported, because it means that the client is gone.
func (c command) exitStatusAfterWrite(err error) int {
	if err != nil {
		return exitRefused
	}
	return exitDone
}
