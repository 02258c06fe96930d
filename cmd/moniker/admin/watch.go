package admin

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
)

const (
	maxWatches    = 16              // on one node at a time, so that slots remain for other calls
	watchBatch    = 256             // events taken at a time
	checkEvery    = time.Second     // whether the node reaches a majority
	isolatedAfter = 2 * time.Second // without a majority; an election takes less
)

func (c *call) watchCommand() *cobra.Command {
	cmd := queryCommand("watch", "show changes of ownership as they happen, until Ctrl-C", func(cmd *cobra.Command, args []string) error {
		return c.watch(cmd.Context(), args)
	})
	cmd.Use = "watch [NAME...]"
	cmd.Long = "Show events as this node applies them, one line each, until Ctrl-C or the end of the\n" +
		"connection. With NAMEs, show only events of these names. The events are:\n" +
		"  names       claimed, attached, detached, in grace, freed, renamed, registered, reserved\n" +
		"  keys        added to a user, removed from a user\n" +
		"  moderation  bans, mutes, kicks, deleted messages, the allowlist, operators of rooms\n" +
		"  cluster     nodes that start and stop, new leaders, changed settings, upgrades\n" +
		"Messages are not shown. With -o json each line is an object with the fields time,\n" +
		"index, event, nick, old, token, owner, node, session, setting, value, by, why, room,\n" +
		"network, for_ms and reason. Fields that an event does not have are null."
	cmd.Args = cobra.ArbitraryArgs
	cmd.Annotations[endless] = "yes"
	return cmd
}

// watch writes events until ctx ends. It holds no lock while it writes. A client that reads
// too slowly loses events and gets their number.
func (c *call) watch(ctx context.Context, typed []string) error {
	if c.stale {
		return &cli.Error{Exit: cli.Usage, What: "watch has no option --stale: it always shows what this node sees.", Do: "Leave --stale out."}
	}
	select {
	case c.watches <- struct{}{}:
		defer func() { <-c.watches }()
	default:
		return cli.Failf("End one of them, or watch through another node.", "%s has %d running watches, and that is the limit.", c.config.Self, maxWatches)
	}
	w := &watcher{call: c, names: map[id.Node]string{}, nodes: map[id.Incarnation]id.Node{}}
	if err := w.start(typed); err != nil {
		return err
	}
	wake := make(chan struct{}, 1)
	defer c.config.Feed.Watch(func() {
		select {
		case wake <- struct{}{}:
		default:
		}
	})()
	check := time.NewTicker(checkEvery)
	defer check.Stop()
	if !w.json {
		w.write(w.layout.header())
	}
	for {
		if err := w.drain(ctx); err != nil {
			return err
		}
		if w.broken {
			return cli.Failf("", "the output cannot be written.")
		}
		select {
		case <-wake:
		case <-check.C:
			w.checkMajority()
		case <-c.config.Stopping:
			if c.stopping != nil {
				c.stopping(c.config.Self)
			}
			return cli.Failf("Watch through another node.", "%s is stopping.", c.config.Self)
		case <-ctx.Done():
			return nil
		}
	}
}

// watcher is one running watch.
type watcher struct {
	*call
	at       uint64          // cursor in the feed
	keys     map[string]bool // of the names to show; nil: all
	names    map[id.Node]string
	nodes    map[id.Incarnation]id.Node
	layout   layout
	isolated bool // the watch has reported that this node reaches no majority
	broken   bool // the output cannot be written
}

// start parses the names and sets the cursor after the newest event.
func (w *watcher) start(typed []string) error {
	var wanted []nick.Name
	for _, t := range typed {
		n, err := parseNick(t)
		if err != nil {
			return err
		}
		wanted = append(wanted, n)
	}
	var missing []foundName
	longest := 0
	w.node.View(func(s *fsm.State) {
		w.at = w.config.Feed.Head()
		for _, n := range wanted {
			if w.keys == nil {
				w.keys = map[string]bool{}
			}
			w.keys[n.Key] = true
			if found := lookUp(s, n); found.similar != "" {
				missing = append(missing, found)
			}
		}
		for _, i := range s.Lease().Incarnations() {
			w.nodes[i.ID] = i.Node
		}
		for _, m := range s.Members().Members() {
			w.names[m.ID] = m.Name
			longest = max(longest, len(m.Name))
		}
		w.layout = newLayout(w.Width, len(s.Lease().Last().String()), longest)
	})
	if err := w.permitted(); err != nil { // after the cursor is set, because later removals of an operator are events
		return err
	}
	for _, n := range missing {
		fmt.Fprintf(w.Stderr, "no user has the name %s, but %s looks similar\n", n.typed.Display, n.similar)
	}
	return nil
}

// drain shows all new events, with one write for each batch.
func (w *watcher) drain(ctx context.Context) error {
	for ctx.Err() == nil && !w.broken {
		events, next, skipped := w.config.Feed.Next(w.at, watchBatch)
		w.at = next
		if skipped > 0 {
			w.skipped(skipped, len(events) == 0)
		}
		var out []byte
		check := skipped > 0 // the caller may have been removed as an operator by an event that was lost
		for i := range events {
			if e := &events[i]; w.wants(e) {
				w.node.View(func(s *fsm.State) { e = s.Redact(e) })
				if e != nil {
					out = w.appendEvent(out, e)
				}
			}
			w.followNodes(&events[i])
			check = check || (events[i].Kind == turn.OperatorRemoved && events[i].Identity == w.Who)
		}
		if len(out) > 0 {
			w.write(string(out))
		}
		if check {
			if err := w.permitted(); err != nil {
				return err
			}
		}
		if len(events) == 0 {
			return nil
		}
	}
	return nil
}

// wants reports whether to show an event.
func (w *watcher) wants(e *turn.Event) bool {
	switch subjectOf(e) {
	case ofName:
		return w.keys == nil || w.keys[e.Key] || (e.Kind == turn.Renamed && w.wantsName(e.Old))
	case ofUser, ofModeration:
		return w.keys == nil || w.wantsName(w.nickOf(e))
	case ofCluster:
		return w.keys == nil
	}
	return false
}

func (w *watcher) wantsName(display string) bool {
	n, err := nick.Parse(display)
	return err == nil && w.keys[n.Key]
}

func (w *watcher) write(text string) {
	if _, err := io.WriteString(w.Stdout, text); err != nil {
		w.broken = true
	}
}

// skipped reports that events were lost. In JSON an object takes their place. After a snapshot
// from the leader their number is not known.
func (w *watcher) skipped(n int, snapshot bool) {
	lost := skippedJSON{Event: "skipped"}
	if snapshot {
		fmt.Fprintf(w.Stderr, "%s received a snapshot: earlier events are missing here\n", w.config.Self)
	} else {
		fmt.Fprintf(w.Stderr, "%s skipped\n", render.Plural(n, "event"))
		lost.Events = &n
	}
	if w.json && w.showJSON(lost) != nil {
		w.broken = true
	}
}

// checkMajority reports when this node loses the majority, and when it is back.
func (w *watcher) checkMajority() {
	switch age := w.config.Age(); {
	case age >= isolatedAfter && !w.isolated:
		w.isolated = true
		fmt.Fprintf(w.Stderr, "%s reaches no majority: events of other nodes are shown later\n", w.config.Self)
	case age == 0 && w.isolated:
		w.isolated = false
		fmt.Fprintf(w.Stderr, "%s reaches a majority again\n", w.config.Self)
	}
}
