package typists

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/fake"
)

const (
	readingSteps = 70
	answerMillis = 400 // time allowed for all output of one step to appear
	overIRC      = "IRC"
)

// readPositionSim is one run of TestReadMeansSeen. It takes one step at a time, so that the output after a keystroke
// is the response to that keystroke. Confirmations and read position updates take longer than a step.
type readPositionSim struct {
	readPositionChecker
	places  map[string]string // place names, keyed by what the user types (#ROOM or @NAME)
	devices []*device
	floods  int // remaining number of bursts that may exceed maxPrinted
	lapses  *lapser

	finishing bool // no more messages arrive
}

// device is one login of the user.
type device struct {
	*actor
	*deviceView
	client    deviceClient
	end       func()
	suspended *fake.Conn // the device's connection while it is suspended; otherwise nil
}

type deviceClient interface {
	receive()        // processes new output
	doRandomAction() // performs one random user action
}

func newReadPositionSim(d *simulation, cases map[coverageCase]int) *readPositionSim {
	r := &readPositionSim{places: map[string]string{}, floods: oneOf(d, 0, 0, 0, 1, 2), readPositionChecker: readPositionChecker{
		d: d, user: d.addActor("alice", plainSSH, simRooms...), limit: maxPrinted, cases: cases,
		lines: map[string]*sentMessage{}, unread: map[string][]*sentMessage{},
	}}
	r.lapses = newLapser(d, func(read int64) {
		r.record("  the leases ended before read %d", read)
		r.cases[metLapse] += len(r.unreadForUser())
	})
	for _, name := range simRooms {
		r.places[name] = name
	}
	for _, a := range d.backgroundUsers {
		r.places["@"+a.name] = r.user.conversationPlace(a.who)
	}
	if d.chance(25) {
		r.record("only the archive has more than 20 messages of a place")
		d.cluster.Set(setting.LimitRoomMessages, 20)
	}
	d.onIdle = func() {
		for _, v := range r.devices {
			v.client.receive()
		}
		r.checkReadPositions()
	}
	return r
}

func (r *readPositionSim) runScenario() {
	d := r.d
	d.spawn(func() {
		maxDevices := 1 + d.rand.IntN(3)
		for range readingSteps {
			r.step(maxDevices)
		}
		r.finish()
	})
	d.run()
}

func (r *readPositionSim) step(maxDevices int) {
	d := r.d
	switch n := d.rand.IntN(100); {
	case n < 30:
		r.postRandomMessages()
		r.waitForOutput()
	case n < 33:
		r.record("the feed loses the next events")
		d.cluster.Events.Mute(true)
		for _, l := range r.postRandomMessages() {
			l.lost = true
		}
		d.cluster.Events.Lose()
		d.cluster.Events.Mute(false)
		d.cluster.Events.Wake()
		r.idle(time.Second)
	case n < 45:
		r.idle(oneOf(d, time.Second, 3*time.Second, 6*time.Second, 12*time.Second))
	case len(r.devices) == 0 || n < 55 && len(r.devices) < maxDevices:
		r.logIn(oneOf(d, plainSSH, plainSSH, plainSSH, monikerChat, monikerChat, withoutPty, overIRC, overIRC))
	case n < 88:
		r.useDevice(oneOf(d, r.devices...))
	case n < 94:
		r.suspend(oneOf(d, r.devices...))
	case n < 98:
		r.dropDevice(oneOf(d, r.devices...))
	default:
		r.failOver()
	}
}

// finish makes a new terminal read everything, so that every message of the run is checked.
func (r *readPositionSim) finish() {
	r.finishing = true
	r.lapses.disabled = true
	r.idle(reportTime + time.Second)
	for len(r.devices) > 0 {
		r.dropDevice(r.devices[0])
	}
	t := r.logIn(plainSSH).client.(*terminalDevice)
	for range 1 + len(r.unreadForUser())/maxPrinted {
		t.enter("/mentions")
		for _, target := range slices.Sorted(maps.Keys(r.places)) {
			t.switchPlace(target)
		}
		r.idle(reportTime)
	}
	for _, l := range r.unreadForUser() {
		r.reportViolation(l, "stays unread, although the user has entered every place")
	}
}

func (r *readPositionSim) waitForOutput() { r.d.pause(answerMillis, answerMillis) }

// idle lets the given time pass in several steps, so that the nodes can renew their leases between the steps.
func (r *readPositionSim) idle(duration time.Duration) {
	for range duration / time.Second {
		r.d.pause(1000, 1000)
	}
}

func (r *readPositionSim) randomTarget() string {
	return oneOf(r.d, slices.Sorted(maps.Keys(r.places))...)
}

// postRandomMessages makes another user post one or more messages in a random place.
func (r *readPositionSim) postRandomMessages() (lines []*sentMessage) {
	d := r.d
	target := r.randomTarget()
	count, mentions := oneOf(d, 1, 1, 1, 1, 2, 3, 9, 10+d.rand.IntN(25)), oneOf(d, 0, 10, 50, 100, 100)
	if r.floods > 0 && d.chance(10) {
		r.floods--
		count = maxPrinted - 5 + d.rand.IntN(60)
	}
	from, post := d.roomOperator, fsm.Post{Room: target}
	if i := slices.IndexFunc(d.backgroundUsers, func(a *actor) bool { return "@"+a.name == target }); i >= 0 {
		from, post = d.backgroundUsers[i], fsm.Post{To: r.user.name}
	}
	for range count {
		l := &sentMessage{word: fmt.Sprintf("w%04dz", len(r.lines)), place: r.places[target], forUser: post.To != "", posted: time.Now()}
		post.Text = l.word + oneOf(d, "", "", "", " deploy", "\nand more", strings.Repeat(" and so on", 7))
		if !l.forUser && d.chance(mentions) {
			l.forUser, post.Text = true, r.user.name+": "+post.Text
		}
		d.cluster.Advance(id.Millisecond) // MARKREAD identifies a message by its timestamp
		l.id = d.cluster.MustApply(d.nodes["n3"].Inc, post.By(d.sessions[from], d.cluster.NickStatus(from.name).Token)).Event
		r.lines[l.word] = l
		r.unread[l.place] = append(r.unread[l.place], l)
		lines = append(lines, l)
	}
	r.record("%s gets %s", target, summarizeMessages(lines))
	return lines
}

func (r *readPositionSim) logIn(clientKind string) *device {
	v := &device{actor: &actor{login: r.user.login, clientKind: clientKind}}
	v.deviceView = newDeviceView(fmt.Sprintf("device %d (%s)", len(r.views)+1, clientKind), func() string { return v.actor.screenText() })
	r.views = append(r.views, v.deviceView)
	r.devices = append(r.devices, v)
	r.d.users = append(r.d.users, v.actor)
	defer r.lapses.mayLapseAfterGrant()()
	if clientKind == overIRC {
		r.limit = maxReplayed
		startIRCDevice(r, v)
	} else {
		startTerminalDevice(r, v)
	}
	return v
}

// useDevice wakes the device if it is suspended. Otherwise it performs a random user action, provided that the device
// has been connected for a while.
func (r *readPositionSim) useDevice(v *device) {
	switch link := r.d.currentConn(v.actor); {
	case v.suspended != nil:
		r.record("%s wakes", v.label)
		defer r.lapses.mayLapseAfterGrant()()
		v.suspended.Suspend(false)
		v.suspended = nil
		r.idle(time.Second)
	case link.conn == nil || time.Since(link.since) < answerMillis*time.Millisecond:
		r.idle(time.Second)
	default:
		v.client.doRandomAction()
	}
}

// suspend stops the output to a device. moniker chat and the bridge soon move to another node.
func (r *readPositionSim) suspend(v *device) {
	conn := r.d.currentConn(v.actor).conn
	if conn == nil || v.suspended != nil {
		return
	}
	r.record("%s is suspended", v.label)
	clear(v.due)
	v.suspended = conn
	conn.Suspend(true)
}

// dropDevice disconnects a device abruptly.
func (r *readPositionSim) dropDevice(v *device) {
	r.record("%s is gone", v.label)
	clear(v.due)
	if conn := r.d.currentConn(v.actor).conn; conn != nil {
		conn.Close()
	}
	r.remove(v)
}

func (r *readPositionSim) remove(v *device) {
	v.end()
	r.waitForOutput()
	r.devices = slices.DeleteFunc(r.devices, func(other *device) bool { return other == v })
}

// failOver kills nodes while a user on another node posts messages.
func (r *readPositionSim) failOver() {
	for _, v := range r.devices {
		clear(v.due)
	}
	began := time.Now()
	r.record("nodes die")
	r.d.spawn(func() { r.postRandomMessages() })
	defer r.lapses.mayLapseAfterGrant()()
	r.d.killNode()
	for _, v := range slices.Clone(r.devices) {
		switch {
		case v.nodeDiedAt.Before(began):
		case v.clientKind == plainSSH || v.clientKind == withoutPty:
			r.dropDevice(v)
		default:
			r.record("%s has lost its node", v.label)
		}
	}
}
