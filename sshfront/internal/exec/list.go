package exec

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"moniker/fsm"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/record"
	"moniker/sshfront/render"
)

const namesPerLock = 500

// awaitRead waits for a node that starts, and for the rate limit.
func (c command) awaitRead() error {
	if err := c.Host.AwaitStart(c.ctx, c.Client); err != nil {
		return err
	}
	return c.Client.Throttle(c.ctx, host.Read)
}

// beginRead is awaitRead, and warns the user if the answer may be out of date.
func (c command) beginRead() error {
	if err := c.awaitRead(); err != nil {
		return err
	}
	if text := c.Host.CutOffIn(c.Client.Lang()); text != "" {
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("%s. This is what it knew before.", text))
	}
	return nil
}

// table prints a table, without a limit on its width if there is no terminal.
func (c command) table(columns []render.Column, rows [][]string) int {
	_, _ = c.Out.Write([]byte(render.Table{Columns: columns, Rows: rows}.Text(c.Width, false)))
	return exitDone
}

// who lists the names that are in use, in byte order.
func (c command) who() int {
	array, lines := false, false
	_, exit, ok := c.options(func(f *pflag.FlagSet) {
		f.BoolVar(&array, "json", false, "print one JSON array")
		f.BoolVar(&lines, "jsonl", false, "print one JSON object a line")
	}, 0, 0)
	if !ok {
		return exit
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	all := c.held()
	switch {
	case array:
		return c.printed(c.writeJSON(all))
	case lines:
		return c.objects(len(all), func(i int) any { return all[i] })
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
		since := time.UnixMicro(int64(u.Sessions[0].Since)).UTC().Format(time.TimeOnly)
		name := u.Nick
		if u.Bot {
			name += " (bot)"
		}
		rows = append(rows, []string{name, since, nodes, away})
	}
	return c.table([]render.Column{{Title: "NAME"}, {Title: "SINCE (UTC)"}, {Title: "NODES"}, {Title: "AWAY"}}, rows)
}

// held returns the names that are in use, in byte order of their keys. It locks the state
// for a part of the names at a time.
func (c command) held() []record.User {
	names := online.Names(c.Host.View, nil)
	all := make([]record.User, 0, len(names))
	for some := range slices.Chunk(names, namesPerLock) {
		c.Host.View(func(st *fsm.State) {
			for _, listed := range some {
				if n := st.Lease().Name(listed.Key); chat.InUse(st, n.Name) {
					all = append(all, record.OfName(st, n))
				}
			}
		})
	}
	return all
}

// rooms lists the rooms that the user may know of, in byte order.
func (c command) rooms() int {
	asJSON := false
	_, exit, ok := c.options(func(f *pflag.FlagSet) {
		f.BoolVar(&asJSON, "json", false, "print one JSON object a line")
	}, 0, 0)
	if !ok {
		return exit
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	var all []record.Room
	c.Host.View(func(st *fsm.State) {
		for _, r := range st.Rooms().Rooms() {
			if r, sees := record.OfRoom(st, r.Name, c.Client.Identity()); sees {
				all = append(all, r)
			}
		}
	})
	connected := online.ByRoom(c.Host.View)
	for i := range all {
		all[i].Connected = connected[all[i].Room]
	}
	if asJSON {
		counts := mention.Counts(c.Client.Past(), c.Client.DefaultName().Display, nil)
		return c.objects(len(all), func(i int) any {
			r := all[i]
			r.Unread = counts[r.Room].Unread
			r.Mentions = counts[r.Room].ForUser
			r.More = counts[r.Room].Cut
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
		rows = append(rows, []string{r.Room, you, strconv.Itoa(r.Members), strconv.Itoa(r.Connected), r.Topic})
	}
	return c.table([]render.Column{
		{Title: "ROOM"}, {Title: "YOU"}, {Title: "PEOPLE", Right: true}, {Title: "CONNECTED", Right: true}, {Title: "TOPIC", Cut: true},
	}, rows)
}

// whois shows who has a name. As text it is the answer to /whois.
func (c command) whois() int {
	asJSON := false
	args, exit, ok := c.options(func(f *pflag.FlagSet) {
		f.BoolVar(&asJSON, "json", false, "print one JSON object")
	}, 1, 1)
	if !ok {
		return exit
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	if !asJSON {
		line, call := chat.Parse("/whois "+args[0]), chat.Call{Who: c.Client.Identity(), Key: c.Client.Key(), View: c.Host.View}
		out := line.Run(call) // in English, because it is data
		call.Lang = c.Client.Lang()
		if out.Refused {
			return c.refuse("%s", line.Run(call).Answer)
		}
		_, err := c.Out.Write([]byte(out.Answer + "\n"))
		return c.printed(err)
	}
	n, err := chat.OwnerFor(chat.Call{Who: c.Client.Identity(), View: c.Host.View}, args[0])
	if err != nil {
		return c.refuse("%v", err)
	}
	var p record.Person
	c.Host.View(func(st *fsm.State) { p = record.OfPerson(st, st.Lease().Name(n.Key), c.Client.Identity()) })
	return c.printed(c.writeJSON(p))
}

// objects prints n JSON objects, each on a line.
func (c command) objects(n int, object func(i int) any) int {
	for i := range n {
		if err := c.writeJSON(object(i)); err != nil {
			return exitRefused
		}
	}
	return exitDone
}

// printed returns the exit status of a command that has written its answer. After an error the
// client is gone.
func (c command) printed(err error) int {
	if err != nil {
		return exitRefused
	}
	return exitDone
}
