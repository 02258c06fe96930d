package load

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/ledger"
)

const (
	scribeMark = "scribe" // in the names and rooms of the scribe
	scribeWord = "qzq"    // begins and ends each of its texts, so that none is a part of another
	keptRoom   = "#" + scribeMark

	pastLines   = 30 // of each of two users; most are only in the archives
	scribeEvery = 40 * time.Millisecond
)

// OfScribe reports whether a room is one of the scribe's, in which messages are edited and erased.
func OfScribe(room string) bool { return strings.Contains(room, scribeMark) }

// Scribe is the load for the laws of the archive. As users it posts, edits, deletes and reads, and as an
// operator it erases and exports. Its record has the time since the start of the run as its axis.
//
// A command without an answer may take effect at any later time. The scribe then continues as another
// person and in another room, so that this command excuses nothing that follows.
type Scribe struct {
	crowd  *Crowd
	rng    *rand.Rand
	ledger ledger.Ledger
	made   int // numbers names and texts

	operator, reader, writer *commandConn
	room                     string   // beside keptRoom; it is deleted now and then
	rooms                    []string // all that it has had

	stop context.CancelFunc
	done chan struct{}
}

// startScribe writes a past that no state keeps, and starts the scribe.
func startScribe(c *Crowd) (*Scribe, error) {
	s := &Scribe{crowd: c, rng: rand.New(rand.NewPCG(uint64(c.cfg.Seed), 3)), operator: c.operatorConn(), rooms: []string{keptRoom}, done: make(chan struct{})}
	s.reader, s.writer = s.newPerson(), s.newPerson()
	s.nextRoom()
	const limit = "limit.history.messages" // the other laws need the whole run in the state
	err := c.set(map[string]string{limit: "20"})
	if err == nil && !(s.postMany(c.ctx, s.reader) && s.postMany(c.ctx, s.writer)) {
		err = errors.New("load: a post of the scribe was not accepted before the first fault")
	}
	if err == nil {
		err = c.set(map[string]string{limit: limits()[limit]})
	}
	var ctx context.Context
	ctx, s.stop = context.WithCancel(c.ctx)
	go s.run(ctx)
	return s, err
}

func (s *Scribe) unique(format string) string {
	s.made++
	return fmt.Sprintf(format, s.made)
}

func (s *Scribe) newText() string { return s.unique(scribeWord + "%d" + scribeWord) }

func (s *Scribe) newPerson() *commandConn {
	name := s.unique(scribeMark + "%d")
	key, _ := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(seedBytes(s.crowd.cfg.Seed, 1_000_000+s.made))) // it knows this kind of key
	return &commandConn{crowd: s.crowd, user: name, key: key}
}

func (s *Scribe) nextRoom() {
	s.room = s.unique(keptRoom + "%d")
	s.rooms = append(s.rooms, s.room)
}

func (s *Scribe) now() int64 { return int64(s.crowd.recorder.now()) }

// run plays a shuffled deck of acts and looks again and again, so that a short run has every kind.
func (s *Scribe) run(ctx context.Context) {
	defer close(s.done)
	const look = ""
	deck := slices.Concat(ledger.Kinds(), slices.Repeat([]ledger.Kind{ledger.Post, look, ledger.Post, look, ledger.Edit, ledger.Delete}, 3))
	for {
		s.rng.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		for _, kind := range deck {
			select {
			case <-time.After(scribeEvery):
			case <-ctx.Done():
				return
			}
			for _, conn := range []*commandConn{s.operator, s.reader, s.writer} {
				if s.rng.IntN(4) == 0 {
					conn.close() // the next command uses another node
				}
			}
			if room := []string{keptRoom, s.room}[s.rng.IntN(2)]; kind == look {
				s.lookAround(s.crowd.ctx, room)
			} else {
				s.act(s.crowd.ctx, kind, room)
			}
		}
	}
}

// act posts a message, and then changes or erases it.
func (s *Scribe) act(ctx context.Context, kind ledger.Kind, room string) {
	if kind == ledger.DeleteRoom || kind == ledger.Expire {
		room = s.room
	}
	text, ok := s.post(ctx, s.writer, room)
	a := ledger.Act{Kind: kind}
	switch {
	case !ok, kind == ledger.Post:
	case kind == ledger.Edit:
		a.Of, a.Text = text, s.newText()
		ok = s.do(ctx, a, s.writer, "", "/join "+room+"\n/edit s/"+text+"/"+a.Text+"/\n")
	case kind == ledger.Delete:
		a.Of = text
		ok = s.do(ctx, a, s.writer, "", "/join "+room+"\n/delete\n")
	case kind == ledger.Clear:
		a.Who, a.Place = s.writer.identity(), room
		ok = s.do(ctx, a, s.operator, "admin message delete "+a.Who+" --room "+room[1:], "")
	case kind == ledger.Forget:
		a.Who = s.writer.identity()
		ok = s.do(ctx, a, s.operator, "admin person forget --yes "+a.Who, "")
		s.writer.close()
	case kind == ledger.DeleteRoom:
		a.Place = room
		ok = s.do(ctx, a, s.operator, "admin room delete --yes "+room[1:], "")
	case kind == ledger.Expire:
		a.Place, a.Through = room, s.now()
		s.do(ctx, a, s.operator, "admin room keep "+room[1:]+" nothing --yes", "")
		ok = false // the room keeps nothing from now on
	}
	if !ok || s.rng.IntN(8) == 0 {
		s.writer.close()
		s.writer = s.newPerson()
	}
	if !ok && (kind == ledger.DeleteRoom || kind == ledger.Expire) {
		s.nextRoom()
	}
}

func (s *Scribe) post(ctx context.Context, by *commandConn, room string) (text string, ok bool) {
	a := ledger.Act{Kind: ledger.Post, Who: by.identity(), Place: room, Text: s.newText()}
	if r, err := by.exec(ctx, s.rng.IntN(1000), "join "+room[1:], ""); err != nil || r.exit != 0 { // it may have to make the room
		by.close()
		return "", false
	}
	return a.Text, s.do(ctx, a, by, "send "+room[1:]+" "+a.Text, "")
}

// postMany pipes lines into keptRoom, and reports whether all were acknowledged.
func (s *Scribe) postMany(ctx context.Context, by *commandConn) bool {
	from, texts := s.now(), make([]string, pastLines-1)
	for i := range texts {
		texts[i] = s.newText()
	}
	_, ok := s.post(ctx, by, keptRoom)
	r, err := by.exec(ctx, 0, "send --lines "+keptRoom[1:], strings.Join(texts, "\n")+"\n")
	for _, text := range texts {
		s.ledger.Acts = append(s.ledger.Acts, ledger.Act{
			Span: ledger.Span{From: from, To: s.now()}, Kind: ledger.Post, Outcome: ledger.Done, Who: by.identity(), Place: keptRoom, Text: text,
		})
	}
	return ok && err == nil && r.exit == 0
}

// do runs the command of an act, or types lines, and records it. It reports whether it was acknowledged.
func (s *Scribe) do(ctx context.Context, a ledger.Act, by *commandConn, command, lines string) bool {
	a.Span = ledger.Span{From: s.now(), To: ledger.Never}
	r, err := by.exec(ctx, s.rng.IntN(1000), command, lines)
	if err == nil && r.exit == 0 && (command != "" || r.stderr == "") {
		a.To, a.Outcome = s.now(), ledger.Done
	} else {
		by.close()
	}
	s.ledger.Acts = append(s.ledger.Acts, a)
	return a.Outcome == ledger.Done
}

// lookAround reads a room through a random node in a random way.
func (s *Scribe) lookAround(ctx context.Context, room string) {
	s.look(ctx, []string{"history", "search", "export"}[s.rng.IntN(3)], room)
}

// look reads a room and records its texts. It returns why that is not the whole room, or "".
//
// An export needs the leader. So does a join, after which the reader asks on the same connection. So the node has
// applied all that was acknowledged before.
func (s *Scribe) look(ctx context.Context, way, room string) (lacks string) {
	by, command := s.reader, "history --json "+room[1:]
	switch way {
	case "search":
		command = "search --json -n 1000 in:" + room + " " + scribeWord
	case "export":
		by, command = s.operator, "admin room export "+room[1:]
	}
	look := ledger.Look{Span: ledger.Span{From: s.now()}, Way: way, Place: room}
	var r result
	var err error
	if by == s.reader {
		r, err = by.exec(ctx, s.rng.IntN(1000), "join "+room[1:], "")
		r.stdout = ""
	}
	if err == nil && r.exit == 0 {
		r, err = by.exec(ctx, s.rng.IntN(1000), command, "")
	}
	look.Node, look.To, look.Whole = by.node, s.now(), err == nil && r.exit == 0 && way != "search"
	for line := range strings.Lines(r.stdout) {
		var e struct{ Event, Text string }
		if json.Unmarshal([]byte(line), &e) != nil || e.Event != "message" {
			look.Whole = false // such as the event "skipped"
		} else if e.Text != "" {
			look.Texts = append(look.Texts, e.Text)
		}
	}
	if (err == nil && r.exit == 0) || len(look.Texts) > 0 {
		s.ledger.Looks = append(s.ledger.Looks, look)
	} else {
		by.close()
	}
	if look.Whole {
		return ""
	}
	return fmt.Sprintf("%s of %s ends with exit status %d, %q, %v", way, room, r.exit, shorten(r.stderr), err)
}

// Stop ends the acts of the scribe, and returns its record so far.
func (s *Scribe) Stop() ledger.Ledger {
	s.stop()
	<-s.done
	for _, conn := range []*commandConn{s.operator, s.reader, s.writer} {
		conn.close()
	}
	return s.ledger
}

// ReadAll reads every room of the scribe, and the lobby, through every node. The scribe must have stopped. It
// waits for archives that are incomplete until ctx ends, and returns those that still are.
func (s *Scribe) ReadAll(ctx context.Context) (incomplete []string) {
	for _, kind := range ledger.Kinds() { // the faults may have left it little time
		if !slices.ContainsFunc(s.ledger.Acts, func(a ledger.Act) bool { return a.Kind == kind && a.Outcome == ledger.Done }) {
			s.act(s.crowd.ctx, kind, s.room)
		}
	}
	s.Stop()
	for _, n := range s.crowd.cfg.Nodes() {
		s.operator.only, s.reader.only = n.Name, n.Name
		for _, ask := range [][2]string{{"export", keptRoom}, {"history", keptRoom}, {"export", lobby}} {
			lacks := s.look(s.crowd.ctx, ask[0], ask[1])
			for ; lacks != "" && ctx.Err() == nil; lacks = s.look(s.crowd.ctx, ask[0], ask[1]) {
				<-time.After(readEvery)
			}
			if lacks != "" {
				incomplete = append(incomplete, n.Name+": "+lacks)
			}
		}
		s.look(s.crowd.ctx, "search", keptRoom)
		for _, room := range s.rooms[1:] {
			s.look(s.crowd.ctx, "export", room)
		}
		s.Stop()
	}
	return incomplete
}
