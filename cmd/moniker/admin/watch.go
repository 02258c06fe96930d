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
	"moniker/sshfront/text/nick"
	"moniker/sshfront/text/render"
)

const (
	maxWatches          = 16              // max concurrent `admin watch` commands per node, so that watches cannot crowd out other admin commands
	watchBatch          = 256             // events read from the feed at a time
	quorumCheckInterval = time.Second     // how often a watch checks that the node can reach a quorum
	isolationThreshold  = 2 * time.Second // time without a quorum before a watch warns; longer than an election
)

func (c *call) watchCommand() *cobra.Command {
	cmd := queryCommand("watch", "show events as they happen, until Ctrl-C", func(cmd *cobra.Command, args []string) error {
		return c.runWatch(cmd.Context(), args)
	})
	cmd.Use = "watch [NAME...]"
	cmd.Long = `Show the present owner of each nickname, in rows marked "at start". Then show
events as this node applies them, one line each, until Ctrl-C or the end of the
connection. With NAMEs, show only these nicknames. Without NAMEs, the owners are
left out if there are more than ` + render.Thousands(maxOwnersShown) + ` nicknames.

  nicknames   claimed, attached, detached, in grace, freed, renamed,
              registered, reserved
  keys        added to a user, removed from a user
  moderation  bans, mutes, kicks, deleted messages, the allowlist, moderators
  cluster     nodes that start and stop, new leaders, changed settings, upgrades

A nickname is held while its owner has a session. "attached" and "detached" mean
that one session began or ended. After the last one, the nickname is in grace:
for lease.grace, only its owner can claim it. TOKEN is the fencing token, which
stays the same while the nickname is held or in grace. A node is "down" when it
stops, or when it has not renewed its lease for lease.ttl.

Messages are not shown. With -o json there are only events, each an object with
the fields time, index, event, nick, old, token, owner, node, session, setting,
value, by, why, room, network, for_ms and reason. Fields that an event does not
have are null. Only events of the allowlist have the field key.`
	cmd.Args = cobra.ArbitraryArgs
	cmd.Annotations[annotationStreaming] = "yes"
	return cmd
}

// runWatch prints events until ctx ends. It holds no lock while it writes. A client that reads too slowly misses
// events and is shown how many it missed.
func (c *call) runWatch(ctx context.Context, nicks []string) error {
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
	owners, err := w.start(nicks)
	if err != nil {
		return err
	}
	wake := make(chan struct{}, 1)
	defer c.config.Feed.Watch(func() {
		select {
		case wake <- struct{}{}:
		default:
		}
	})()
	check := time.NewTicker(quorumCheckInterval)
	defer check.Stop()
	if !w.json {
		w.beginTable(owners)
	}
	for {
		if err := w.drain(ctx); err != nil {
			return err
		}
		if w.writeFailed {
			return cli.Failf("", "the output cannot be written.")
		}
		select {
		case <-wake:
		case <-check.C:
			w.reportQuorumChange()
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

// watcher holds the state of one running `admin watch` command.
type watcher struct {
	*call
	cursor      uint64          // position in the feed
	nickKeys    map[string]bool // canonical forms of the nicknames to show; nil shows all events
	names       map[id.Node]string
	nodes       map[id.Incarnation]id.Node
	layout      watchLayout
	isolated    bool // the watch has reported that this node cannot reach a quorum
	writeFailed bool // the output cannot be written
}

// start parses the nickname filter, positions the cursor after the newest event and authorizes the caller. It
// returns the owners as of the cursor, so that each change is either in the owners or among the events.
func (w *watcher) start(nicks []string) (owners presentOwners, err error) {
	var wanted []nick.Nickname
	for _, t := range nicks {
		n, err := parseNick(t)
		if err != nil {
			return presentOwners{}, err
		}
		wanted = append(wanted, n)
	}
	var missing []nickLookup
	longest := 0
	w.node.View(func(s *fsm.State) {
		w.cursor = w.config.Feed.Head()
		for _, n := range wanted {
			if w.nickKeys == nil {
				w.nickKeys = map[string]bool{}
			}
			w.nickKeys[n.Key] = true
			if found := lookupNick(s, n); found.similar != "" {
				missing = append(missing, found)
			}
		}
		if !w.json {
			owners = readPresentOwners(s, w.nickKeys)
		}
		for _, i := range s.Lease().Incarnations() {
			w.nodes[i.ID] = i.Node
		}
		for _, m := range s.Members().Members() {
			w.names[m.ID] = m.Name
			longest = max(longest, len(m.Name))
		}
		w.layout = newWatchLayout(w.Width, len(s.Lease().Last().String()), longest)
	})
	if err := w.authorize(); err != nil { // authorize after setting the cursor, so that the watch sees an event if the caller loses operator rights later
		return presentOwners{}, err
	}
	for _, n := range missing {
		fmt.Fprintf(w.Stderr, "no user has the nickname %s, but %s looks similar\n", n.requested.Display, n.similar)
	}
	return owners, nil
}

// drain shows all new events, with one write for each batch.
func (w *watcher) drain(ctx context.Context) error {
	for ctx.Err() == nil && !w.writeFailed {
		events, next, skipped := w.config.Feed.Next(w.cursor, watchBatch)
		w.cursor = next
		if skipped > 0 {
			w.reportSkipped(skipped, len(events) == 0)
		}
		var out []byte
		check := skipped > 0 // a missed event may have revoked the caller's operator rights
		for i := range events {
			if e := &events[i]; w.shouldShow(e) {
				w.node.View(func(s *fsm.State) { e = s.Redact(e) })
				if e != nil {
					out = w.appendEvent(out, e)
				}
			}
			w.trackIncarnations(&events[i])
			check = check || (events[i].Kind == turn.OperatorRemoved && events[i].Identity == w.Who)
		}
		if len(out) > 0 {
			w.write(string(out))
		}
		if check {
			if err := w.authorize(); err != nil {
				return err
			}
		}
		if len(events) == 0 {
			return nil
		}
	}
	return nil
}

// shouldShow reports whether to show an event.
func (w *watcher) shouldShow(e *turn.Event) bool {
	switch classifyEvent(e) {
	case categoryNick:
		return w.nickKeys == nil || w.nickKeys[e.Key] || (e.Kind == turn.Renamed && w.isWatchingNick(e.Old))
	case categoryUserKey, categoryModeration:
		return w.nickKeys == nil || w.isWatchingNick(w.eventNick(e))
	case categoryCluster:
		return w.nickKeys == nil
	}
	return false
}

func (w *watcher) isWatchingNick(display string) bool {
	n, err := nick.Parse(display)
	return err == nil && w.nickKeys[n.Key]
}

func (w *watcher) write(text string) {
	if _, err := io.WriteString(w.Stdout, text); err != nil {
		w.writeFailed = true
	}
}

// reportSkipped warns that the watch missed n events. In JSON mode it also prints a placeholder object. The number is
// unknown if the events were missed because the node installed a snapshot.
func (w *watcher) reportSkipped(n int, snapshot bool) {
	lost := skippedEventsJSON{Event: "skipped"}
	if snapshot {
		fmt.Fprintf(w.Stderr, "%s received a snapshot: earlier events are missing here\n", w.config.Self)
	} else {
		fmt.Fprintf(w.Stderr, "%s skipped\n", render.Plural(n, "event"))
		lost.Events = &n
	}
	if w.json && w.showJSON(lost) != nil {
		w.writeFailed = true
	}
}

// reportQuorumChange prints a notice when this node loses or regains contact with a quorum.
func (w *watcher) reportQuorumChange() {
	switch age := w.config.Age(); {
	case age >= isolationThreshold && !w.isolated:
		w.isolated = true
		fmt.Fprintf(w.Stderr, "%s reaches no majority: events of other nodes are shown later\n", w.config.Self)
	case age == 0 && w.isolated:
		w.isolated = false
		fmt.Fprintf(w.Stderr, "%s reaches a majority again\n", w.config.Self)
	}
}
