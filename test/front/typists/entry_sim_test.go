package typists

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/support/testkey"
)

const (
	entrySteps    = 50
	scriptWithPty = "ssh -tt"
)

// entrySim is one run of TestFirstEntryListsEarlierMentions. It takes one step at a time, so that all output after a
// step is the response to that step.
type entrySim struct {
	entryChecker
	lapses    *lapser
	terminals []*entryClient // the terminals that are logged in
	clients   int            // how many clients have logged in
}

func newEntrySim(d *simulation, cases map[coverageCase]int) *entrySim {
	user := &actor{login: "alice", name: "alice", who: testkey.ID("alice"), rooms: map[string]bool{}, left: map[string]time.Time{}}
	d.actors = append(d.actors, user)
	e := &entrySim{entryChecker: entryChecker{
		d: d, user: user, cases: cases, archiveOnly: d.chance(50),
		rooms: map[string]*entryRoom{}, messages: map[string]*roomMessage{},
	}}
	e.lapses = newLapser(d, func(read int64) {
		e.record("  the leases ended before read %d", read)
		e.step.lapsed = true
	})
	if e.archiveOnly {
		e.record("only the archive has more than %d messages of a room", recapLength)
		d.cluster.Set(setting.LimitRoomMessages, recapLength)
	}
	for _, i := range d.rand.Perm(len(entryRoomNames)) {
		e.createRoom(entryRoomNames[i])
	}
	return e
}

func (e *entrySim) runScenario() {
	d := e.d
	d.spawn(func() {
		switch n := d.rand.IntN(100); {
		case n < 60:
			e.logIn()
		case n < 80:
			e.runScript(e.rooms[oneOf(d, entryRoomNames...)])
		}
		for i := 0; i < entrySteps && !d.t.Failed(); i++ {
			e.takeRandomStep()
			e.finishStep()
		}
		// A last terminal enters every room, so that no missed mention goes unnoticed.
		v := e.logIn()
		for _, name := range entryRoomNames {
			e.join(v, e.rooms[name])
		}
	})
	d.run()
}

func (e *entrySim) takeRandomStep() {
	d := e.d
	r := e.rooms[oneOf(d, entryRoomNames...)]
	ordinary := e.rooms[oneOf(d, slices.Concat(publicRoomNames, privateRoomNames)...)]
	switch n := d.rand.IntN(100); {
	case n < 8:
		e.post(r, oneOf(d, 1, 1, 2, 3, 16, 17, 18, 30, maxPrinted+5), oneOf(d, 0, 10, 30))
	case n < 10:
		e.deleteMention(r)
	case n < 20:
		e.joinByCommand(ordinary)
	case n < 23:
		e.runScript(r)
	case n < 26:
		e.kick(ordinary)
	case n < 30:
		e.invite(e.rooms[oneOf(d, privateRoomNames...)])
	case n < 34:
		e.reopen(ordinary)
	case n < 44:
		for range 1 + reportTime/time.Second {
			d.pause(1000, 1000)
		}
	case n < 49:
		e.failOver()
	case len(e.terminals) == 0 || n < 56 && len(e.terminals) < 3:
		e.logIn()
	default:
		e.useTerminal(oneOf(d, e.terminals...), r)
	}
}

func (e *entrySim) useTerminal(v *entryClient, r *entryRoom) {
	d := e.d
	switch n := d.rand.IntN(100); {
	case n < 61:
		e.join(v, r)
	case n < 69:
		e.press(v, oneOf(d, "\r", "\x1ba", "\x1b2", "\x1b3"))
	case n < 77:
		e.part(v)
	case n < 85:
		e.listScrolledMentions(v)
		e.ignored = e.authors()[1]
		e.enter(v, "/ignore "+e.ignored.name)
	case n < 89:
		e.mute(v, r)
	case n < 95:
		e.enter(v, "/quit")
		v.hasQuit = true
		e.remove(v)
	default:
		e.drop(v)
	}
}

// finishStep waits for the output of a step, and checks it for all terminals and the given scripts.
func (e *entrySim) finishStep(scripts ...*entryClient) {
	e.d.pause(answerMillis, answerMillis)
	e.updateMemberships()
	for _, v := range slices.Concat(scripts, e.terminals) {
		e.checkStep(v, parseStepOutput(v.screen.takeNewOutput(), e.messages))
	}
	e.step = entryStep{}
}

func (e *entrySim) newClient(kind string) *entryClient {
	e.clients++
	a := &actor{login: e.user.login, clientKind: kind}
	v := &entryClient{
		simTerminal: newSimTerminal(e.d, a, e.d.nextModel(), scrollWidth, oneOf(e.d, 24, 50)),
		visited:     map[*entryRoom]bool{},
	}
	v.label = fmt.Sprintf("client %d (%s, %s)", e.clients, kind, v.screen.model.name)
	e.step.login = v
	e.step.firstLogin = !e.user.rooms[room.Lobby]
	e.record("%s logs in", v.label)
	return v
}

func (e *entrySim) logIn() *entryClient {
	d := e.d
	v := e.newClient(oneOf(d, plainSSH, monikerChat))
	ctx, cancel := context.WithCancel(d.t.Context())
	v.end = cancel
	e.terminals = append(e.terminals, v)
	d.users = append(d.users, v.actor)
	nodes := oneOf(d, []string{"n1", "n2"}, []string{"n2", "n1"})
	endLapse := e.lapses.mayLapseAfterGrant()
	d.running.Go(func() {
		if v.clientKind == monikerChat {
			v.runChat(ctx, nodes)
		} else {
			_ = v.runSSH(ctx, v.login, nodes[0]) // the error is ignored, because the prompt is checked below
		}
	})
	d.pause(answerMillis, answerMillis)
	endLapse()
	e.finishStep()
	if r := e.rooms[v.screen.prompt().place]; !v.visited[r] {
		e.reportViolation(v, "enters no room at its login")
	}
	return v
}

func (e *entrySim) press(v *entryClient, keys string) {
	e.record("%s presses %q at %s", v.label, keys, v.screen.prompt().place)
	e.recordKey(v)
	v.keys <- []byte(keys)
	e.d.pause(answerMillis, answerMillis)
}

// enter submits a line. It first empties the prompt, to which a lapse may have returned the previous line.
func (e *entrySim) enter(v *entryClient, line string) { e.press(v, "\x15"+line+"\r") }

// join types /join. The leases may end during the entry, or the user may be kicked.
func (e *entrySim) join(v *entryClient, r *entryRoom) {
	var endFault func()
	if e.archiveOnly && r.isPrivate && e.d.chance(30) {
		endFault = e.kickBeforeArchiveRead(r)
	} else {
		endFault = e.lapses.mayLapse(func() bool { return true })
	}
	e.enter(v, "/join "+r.name)
	endFault()
	disturbed := e.step.lapsed || e.step.kicked
	e.finishStep()
	switch {
	case disturbed:
	case r.isPrivate && r.membership == nil:
		e.countIf(slices.ContainsFunc(r.messages, isForUser), refusedEntry)
	case !v.visited[r] || v.screen.prompt().place != r.name:
		e.reportViolation(v, "does not enter %s", r.name)
	}
}

// kickBeforeArchiveRead kicks the user when a node next reads the archive. The caller must call the result at the end
// of the step.
func (e *entrySim) kickBeforeArchiveRead(r *entryRoom) (end func()) {
	d := e.d
	kick := fsm.RoomKick{Room: r.name, Who: e.user.who}.By(d.sessions[d.roomOperator], d.cluster.NickStatus(d.roomOperator.name).Token)
	from := d.nodes["n3"].Inc
	var read, kicked atomic.Bool
	d.cluster.BeforeSelect = func() {
		if !read.Swap(true) {
			kicked.Store(d.cluster.Apply(from, kick).Code == fsm.OK)
		}
	}
	return func() {
		d.cluster.BeforeSelect = nil
		if kicked.Load() {
			e.record("  the user was kicked from %s before the archive was read", r.name)
			e.step.kicked = true
			e.cases[kickedInEntry]++
		}
	}
}

// listScrolledMentions presses a key in a step of its own. A terminal lists the mentions that have scrolled away at
// the first key of a command, so before the command can hide them.
func (e *entrySim) listScrolledMentions(v *entryClient) {
	e.press(v, "\x15")
	e.finishStep()
}

func (e *entrySim) part(v *entryClient) {
	if v.screen.prompt().place == room.Lobby {
		return
	}
	e.listScrolledMentions(v)
	e.enter(v, "/part")
}

func (e *entrySim) mute(v *entryClient, r *entryRoom) {
	if r.membership != nil {
		e.enter(v, "/notify "+r.name+" nothing")
		e.finishStep()
		r.membership.muted = true
	}
}

// joinByCommand runs ssh HOST join. A terminal may then show a new mention or mute the room, and may enter it.
func (e *entrySim) joinByCommand(r *entryRoom) {
	d := e.d
	if r.membership != nil {
		return
	}
	e.record("the user runs ssh HOST join %s", r.name)
	d.nodes["n3"].server.Exec(e.user.login, "join "+r.name[1:])
	e.finishStep()
	if r.membership == nil {
		return
	}
	r.membership.byCommand = true
	if len(e.terminals) == 0 {
		return
	}
	v := oneOf(d, e.terminals...)
	switch n := d.rand.IntN(100); {
	case n < 50:
		e.post(r, 1, 100)
		e.finishStep()
		e.press(v, "\r")
		e.finishStep()
	case n < 70:
		e.mute(v, r)
	}
	if d.chance(50) {
		e.join(v, r)
	}
}

// runScript pipes /join into ssh -T or ssh -tt.
func (e *entrySim) runScript(r *entryRoom) {
	d := e.d
	v := e.newClient(oneOf(d, withoutPty, scriptWithPty))
	v.isScript = true
	e.record("%s pipes /join %s", v.label, r.name)
	var done atomic.Bool
	d.running.Go(func() {
		defer done.Store(true)
		_ = v.runPiped("/join "+r.name+"\n", "n1") // the error is ignored, because the join may be refused
	})
	for !done.Load() {
		d.pause(answerMillis, answerMillis)
	}
	e.finishStep(v)
	if len(v.visited) == 0 {
		e.reportViolation(v, "enters no room")
	}
}

// runPiped runs a shell whose input comes from a pipe. No answer of the screen reaches the node.
func (p *simTerminal) runPiped(input, node string) error {
	conn, err := p.d.dial(p.actor, p.login, node)
	if err != nil {
		return err
	}
	defer conn.Close()
	s, err := conn.NewSession()
	if err != nil {
		return err
	}
	s.Stdin, s.Stdout, s.Stderr = strings.NewReader(input), p.screen, p.screen
	_ = s.Setenv("NO_COLOR", "1") // errors are ignored here, because starting the shell would fail too
	p.requestPty(s)
	if err := s.Shell(); err != nil {
		return err
	}
	return s.Wait()
}

// drop disconnects a terminal abruptly.
func (e *entrySim) drop(v *entryClient) {
	e.record("%s is gone", v.label)
	v.lostAt = append(v.lostAt, time.Now())
	v.end()
	if conn := e.d.currentConn(v.actor).conn; conn != nil {
		conn.Close()
	}
	e.remove(v)
}

func (e *entrySim) remove(v *entryClient) {
	v.end()
	e.finishStep()
	e.terminals = slices.DeleteFunc(e.terminals, func(other *entryClient) bool { return other == v })
}

// failOver kills nodes, and waits until moniker chat has connected again.
func (e *entrySim) failOver() {
	d := e.d
	e.record("nodes die")
	began := time.Now()
	endLapse := e.lapses.mayLapseAfterGrant()
	d.killNode()
	endLapse()
	lost := slices.DeleteFunc(slices.Clone(e.terminals), func(v *entryClient) bool { return v.nodeDiedAt.Before(began) })
	for _, v := range lost {
		v.lostAt = append(v.lostAt, began)
		if v.clientKind == monikerChat {
			e.record("%s has lost its node", v.label)
			for d.currentConn(v.actor).conn == nil && time.Since(began) < simDuration {
				d.pause(answerMillis, answerMillis)
			}
			e.countIf(slices.ContainsFunc(v.mentions, func(m *roomMessage) bool { return len(m.listings) > 0 }), failedOver)
		}
	}
	for _, v := range lost {
		if v.clientKind == plainSSH {
			e.drop(v)
		}
	}
}
