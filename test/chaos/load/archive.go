package load

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/ledger"
)

const (
	archiveNamePrefix = "scribe" // prefix of the archive workload's nicknames and room names
	textDelimiter     = "qzq"    // begins and ends each text, so that no text is a substring of another
	permanentRoom     = "#" + archiveNamePrefix

	initialMessages       = 30 // number of messages that each of two users posts at the start; most of them are then evicted from memory
	archiveActionInterval = 40 * time.Millisecond
)

// IsArchiveWorkloadRoom reports whether a room belongs to the ArchiveWorkload, which edits and erases messages there.
func IsArchiveWorkloadRoom(room string) bool { return strings.Contains(room, archiveNamePrefix) }

// ArchiveWorkload generates the load for the archive invariants. Its users post, edit, delete and read messages, and
// its operator erases and exports them. Times in its ledger are relative to the start of the run.
//
// A command that gets no reply may still take effect at any later time. If that command could erase later messages, a
// real loss of those messages would go undetected. The workload therefore continues as a new user, and also moves to
// a new room if the command erases a room.
type ArchiveWorkload struct {
	generator *Generator
	rng       *rand.Rand
	ledger    ledger.Ledger
	counter   int // makes nicknames, room names and texts unique

	operator, reader, writer *commandConn
	room                     string   // the current temporary room, which the workload deletes from time to time
	rooms                    []string // all rooms that the workload has used

	stop context.CancelFunc
	done chan struct{}
}

// startArchiveWorkload fills the archives, and then starts the workload.
func startArchiveWorkload(c *Generator) (*ArchiveWorkload, error) {
	s := &ArchiveWorkload{generator: c, rng: rand.New(rand.NewPCG(uint64(c.cfg.Seed), 3)), operator: c.operatorConn(),
		rooms: []string{permanentRoom}, done: make(chan struct{})}
	s.reader, s.writer = s.newUser(), s.newUser()
	s.nextRoom()
	if err := s.fillArchives(); err != nil {
		s.closeConns()
		return nil, err
	}
	var ctx context.Context
	ctx, s.stop = context.WithCancel(c.ctx)
	go s.run(ctx)
	return s, nil
}

// fillArchives posts more messages than the nodes hold in memory, so that some exist only in the archives.
func (w *ArchiveWorkload) fillArchives() error {
	const limit = "limit.history.messages" // This limit is lowered only temporarily, because the other invariants need the whole history in memory.
	if err := w.generator.ChangeSettings(map[string]string{limit: "20"}); err != nil {
		return err
	}
	for _, conn := range []*commandConn{w.reader, w.writer} {
		if err := w.postInitialMessages(w.generator.ctx, conn); err != nil {
			return fmt.Errorf("post the first messages: %w", err)
		}
	}
	return w.generator.ChangeSettings(map[string]string{limit: raisedLimits()[limit]})
}

func (w *ArchiveWorkload) uniqueString(format string) string {
	w.counter++
	return fmt.Sprintf(format, w.counter)
}

func (w *ArchiveWorkload) newText() string {
	return w.uniqueString(textDelimiter + "%d" + textDelimiter)
}

func (w *ArchiveWorkload) newUser() *commandConn {
	name := w.uniqueString(archiveNamePrefix + "%d")
	key, _ := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(keySeed(w.generator.cfg.Seed, 1_000_000+w.counter))) // cannot fail for an Ed25519 key
	return &commandConn{generator: w.generator, user: name, key: key}
}

func (w *ArchiveWorkload) nextRoom() {
	w.room = w.uniqueString(permanentRoom + "%d")
	w.rooms = append(w.rooms, w.room)
}

func (w *ArchiveWorkload) now() int64 { return int64(w.generator.recorder.now()) }

// run repeatedly shuffles a fixed list of writes and reads and performs them, so that even a short run includes every
// kind of action.
func (w *ArchiveWorkload) run(ctx context.Context) {
	defer close(w.done)
	const look = ""
	actions := slices.Concat(ledger.Kinds(), slices.Repeat([]ledger.Kind{ledger.Post, look, ledger.Post, look, ledger.Edit, ledger.Delete}, 3))
	for {
		w.rng.Shuffle(len(actions), func(i, j int) { actions[i], actions[j] = actions[j], actions[i] })
		for _, kind := range actions {
			select {
			case <-time.After(archiveActionInterval):
			case <-ctx.Done():
				return
			}
			for _, conn := range []*commandConn{w.operator, w.reader, w.writer} {
				if w.rng.IntN(4) == 0 {
					conn.close() // the next command uses another node
				}
			}
			if room := []string{permanentRoom, w.room}[w.rng.IntN(2)]; kind == look {
				w.readRoomRandomly(w.generator.ctx, room)
			} else {
				w.postAndModify(w.generator.ctx, kind, room)
			}
		}
	}
}

// postAndModify posts a message, and then edits or erases it as kind specifies.
func (w *ArchiveWorkload) postAndModify(ctx context.Context, kind ledger.Kind, room string) {
	if kind == ledger.DeleteRoom || kind == ledger.Expire {
		room = w.room
	}
	text, ok := w.post(ctx, w.writer, room)
	a := ledger.Op{Kind: kind}
	switch {
	case !ok, kind == ledger.Post:
	case kind == ledger.Edit:
		a.Of, a.Text = text, w.newText()
		ok = w.execAndRecord(ctx, a, w.writer, "", "/join "+room+"\n/edit s/"+text+"/"+a.Text+"/\n")
	case kind == ledger.Delete:
		a.Of = text
		ok = w.execAndRecord(ctx, a, w.writer, "", "/join "+room+"\n/delete\n")
	case kind == ledger.Clear:
		a.Who, a.Place = w.writer.identity(), room
		ok = w.execAndRecord(ctx, a, w.operator, "admin message delete --yes "+a.Who+" --room "+room[1:], "")
	case kind == ledger.Forget:
		a.Who = w.writer.identity()
		ok = w.execAndRecord(ctx, a, w.operator, "admin person forget --yes "+a.Who, "")
		w.writer.close()
	case kind == ledger.DeleteRoom:
		a.Place = room
		ok = w.execAndRecord(ctx, a, w.operator, "admin room delete --yes "+room[1:], "")
	case kind == ledger.Expire:
		a.Place, a.Through = room, w.now()
		w.execAndRecord(ctx, a, w.operator, "admin room keep "+room[1:]+" nothing --yes", "")
		ok = false // the room retains no messages from now on, so switch to a new room
	}
	if !ok || w.rng.IntN(8) == 0 {
		w.writer.close()
		w.writer = w.newUser()
	}
	if !ok && (kind == ledger.DeleteRoom || kind == ledger.Expire) {
		w.nextRoom()
	}
}

func (w *ArchiveWorkload) post(ctx context.Context, conn *commandConn, room string) (text string, ok bool) {
	a := ledger.Op{Kind: ledger.Post, Who: conn.identity(), Place: room, Text: w.newText()}
	if r, err := conn.exec(ctx, w.rng.IntN(1000), "join "+room[1:], ""); err != nil || r.exit != 0 { // joining creates the room if necessary
		conn.close()
		return "", false
	}
	return a.Text, w.execAndRecord(ctx, a, conn, "send "+room[1:]+" "+a.Text, "")
}

// postInitialMessages posts a batch of messages to permanentRoom. It fails unless all are acknowledged within
// setUpTimeout.
func (w *ArchiveWorkload) postInitialMessages(ctx context.Context, conn *commandConn) error {
	ctx, cancel := withAnswerTimeout(ctx, setUpTimeout)
	defer cancel()
	if err := conn.execUntilDone(ctx, "join "+permanentRoom[1:]); err != nil {
		return err
	}
	from, texts := w.now(), make([]string, initialMessages)
	for i := range texts {
		texts[i] = w.newText()
	}
	send := "send --lines " + permanentRoom[1:]
	r, err := conn.execConnected(ctx, send, strings.Join(texts, "\n")+"\n")
	for _, text := range texts {
		w.ledger.Ops = append(w.ledger.Ops, ledger.Op{
			Span: ledger.Span{From: from, To: w.now()}, Kind: ledger.Post, Outcome: ledger.Done, Who: conn.identity(), Place: permanentRoom, Text: text,
		})
	}
	return commandFailure(send, r, err)
}

// execAndRecord runs a command, or sends lines to a shell if the command is empty, and records the action in the
// ledger. It reports whether the action was acknowledged.
func (w *ArchiveWorkload) execAndRecord(ctx context.Context, a ledger.Op, conn *commandConn, command, lines string) bool {
	a.Span = ledger.Span{From: w.now(), To: ledger.Never}
	r, err := conn.exec(ctx, w.rng.IntN(1000), command, lines)
	if err == nil && r.exit == 0 && (command != "" || r.stderr == "") {
		a.To, a.Outcome = w.now(), ledger.Done
	} else {
		conn.close()
	}
	w.ledger.Ops = append(w.ledger.Ops, a)
	return a.Outcome == ledger.Done
}

// readRoomRandomly reads a room through a random node, with a random choice of history, search or export.
func (w *ArchiveWorkload) readRoomRandomly(ctx context.Context, room string) {
	w.readRoom(ctx, []string{"history", "search", "export"}[w.rng.IntN(3)], room)
}

// readRoom reads a room and records its texts. It returns the reason why the result is incomplete, or "" if it is
// complete.
//
// Before the node serves the read, it must have applied all acknowledged commands. An export guarantees this because
// it goes through the leader. For history and search, readRoom first sends a join on the same connection, because a
// join also goes through the leader.
func (w *ArchiveWorkload) readRoom(ctx context.Context, method, room string) (reason string) {
	conn, command := w.reader, "history --json "+room[1:]
	switch method {
	case "search":
		command = "search --json -n 1000 in:" + room + " " + textDelimiter
	case "export":
		conn, command = w.operator, "admin room export "+room[1:]
	}
	read := ledger.Observation{Span: ledger.Span{From: w.now()}, Interface: method, Place: room}
	var r commandResult
	var err error
	if conn == w.reader {
		r, err = conn.exec(ctx, w.rng.IntN(1000), "join "+room[1:], "")
		r.stdout = ""
	}
	if err == nil && r.exit == 0 {
		r, err = conn.exec(ctx, w.rng.IntN(1000), command, "")
	}
	read.Node, read.To, read.Complete = conn.node, w.now(), err == nil && r.exit == 0 && method != "search"
	for line := range strings.Lines(r.stdout) {
		var e struct{ Event, Text string }
		if json.Unmarshal([]byte(line), &e) != nil || e.Event != "message" {
			read.Complete = false // any other event, such as "skipped", means that messages may be missing
		} else if e.Text != "" {
			read.Texts = append(read.Texts, e.Text)
		}
	}
	if (err == nil && r.exit == 0) || len(read.Texts) > 0 {
		w.ledger.Looks = append(w.ledger.Looks, read)
	} else {
		conn.close()
	}
	if read.Complete {
		return ""
	}
	return fmt.Sprintf("%s of %s ends with exit status %d, %q, %v", method, room, r.exit, shortReason(r.stderr), err)
}

// Stop stops the workload and returns its ledger so far.
func (w *ArchiveWorkload) Stop() ledger.Ledger {
	w.stop()
	<-w.done
	w.closeConns()
	return w.ledger
}

func (w *ArchiveWorkload) closeConns() {
	for _, conn := range []*commandConn{w.operator, w.reader, w.writer} {
		conn.close()
	}
}

// ReadAll reads the lobby and every room of the workload through every node. Stop must have been called. ReadAll
// waits for incomplete archives until ctx is done, and returns descriptions of the archives that are still
// incomplete.
func (w *ArchiveWorkload) ReadAll(ctx context.Context) (incomplete []string) {
	for _, kind := range ledger.Kinds() { // faults may have prevented some kinds of action, so perform them now
		if !slices.ContainsFunc(w.ledger.Ops, func(a ledger.Op) bool { return a.Kind == kind && a.Outcome == ledger.Done }) {
			w.postAndModify(w.generator.ctx, kind, w.room)
		}
	}
	w.Stop()
	for _, n := range w.generator.cfg.Nodes() {
		w.operator.pinnedNode, w.reader.pinnedNode = n.Name, n.Name
		for _, query := range [][2]string{{"export", permanentRoom}, {"history", permanentRoom}, {"export", lobby}} {
			reason := w.readRoom(w.generator.ctx, query[0], query[1])
			for ; reason != "" && ctx.Err() == nil; reason = w.readRoom(w.generator.ctx, query[0], query[1]) {
				<-time.After(pollInterval)
			}
			if reason != "" {
				incomplete = append(incomplete, n.Name+": "+reason)
			}
		}
		w.readRoom(w.generator.ctx, "search", permanentRoom)
		for _, room := range w.rooms[1:] {
			w.readRoom(w.generator.ctx, "export", room)
		}
		w.Stop()
	}
	return incomplete
}
