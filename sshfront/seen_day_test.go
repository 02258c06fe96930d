package sshfront_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
)

const (
	readingSteps = 70
	answerMillis = 400 // in which the product prints all that one step causes
	overIRC      = "IRC"
)

// readingDay is one run of TestReadMeansSeen. It takes one step at a time, so that the output after a key is the
// answer to that key. Confirmations and read positions take longer than a step.
type readingDay struct {
	readJudge
	places  map[string]string // by what the user types: #ROOM or @NAME
	devices []*device
	floods  int // how many may still pass the limit

	finishing bool // no more messages arrive
}

// device is one login of the user.
type device struct {
	*actor
	*sight
	client    deviceClient
	end       func()
	suspended *fake.Conn // may be nil
}

type deviceClient interface {
	receive() // takes new output
	use()     // lets the user do one thing
}

func newReadingDay(d *workday, cases map[readCase]int) *readingDay {
	r := &readingDay{places: map[string]string{}, floods: oneOf(d, 0, 0, 0, 1, 2), readJudge: readJudge{
		d: d, user: d.addActor("alice", plainSSH, workdayRooms...), limit: maxPrinted, cases: cases,
		lines: map[string]*sentLine{}, unread: map[string][]*sentLine{},
	}}
	for _, name := range workdayRooms {
		r.places[name] = name
	}
	for _, a := range d.extras {
		r.places["@"+a.name] = r.user.with(a.who)
	}
	if d.chance(25) {
		r.record("only the archive has more than 20 messages of a place")
		d.world.Set(setting.LimitRoomMessages, 20)
	}
	d.watch = func() {
		for _, v := range r.devices {
			v.client.receive()
		}
		r.judgePositions()
	}
	return r
}

func (r *readingDay) play() {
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

func (r *readingDay) step(maxDevices int) {
	d := r.d
	switch n := d.rand.IntN(100); {
	case n < 30:
		r.write()
		r.settle()
	case n < 33:
		r.record("the feed loses the next events")
		d.world.Events.Mute(true)
		for _, l := range r.write() {
			l.lost = true
		}
		d.world.Events.Lose()
		d.world.Events.Mute(false)
		d.world.Events.Wake()
		r.idle(time.Second)
	case n < 45:
		r.idle(oneOf(d, time.Second, 3*time.Second, 6*time.Second, 12*time.Second))
	case len(r.devices) == 0 || n < 55 && len(r.devices) < maxDevices:
		r.logIn(oneOf(d, plainSSH, plainSSH, plainSSH, monikerChat, monikerChat, withoutPty, overIRC, overIRC))
	case n < 88:
		r.visit(oneOf(d, r.devices...))
	case n < 94:
		r.suspend(oneOf(d, r.devices...))
	case n < 98:
		r.drop(oneOf(d, r.devices...))
	default:
		r.failOver()
	}
}

// finish lets a new terminal read everything, so that each message of the run is judged.
func (r *readingDay) finish() {
	r.finishing = true
	r.idle(reportTime + time.Second)
	for len(r.devices) > 0 {
		r.drop(r.devices[0])
	}
	t := r.logIn(plainSSH).client.(*readingTerminal)
	for range 1 + len(r.waiting())/maxPrinted {
		t.enter("/mentions")
		for _, target := range slices.Sorted(maps.Keys(r.places)) {
			t.goTo(target)
		}
		r.idle(reportTime)
	}
	for _, l := range r.waiting() {
		r.violation(l, "stays unread, although the user has entered every place")
	}
}

func (r *readingDay) settle() { r.d.pause(answerMillis, answerMillis) }

// idle pauses in steps, between which the nodes renew their leases.
func (r *readingDay) idle(span time.Duration) {
	for range span / time.Second {
		r.d.pause(1000, 1000)
	}
}

func (r *readingDay) anyTarget() string { return oneOf(r.d, slices.Sorted(maps.Keys(r.places))...) }

// write lets another user write one line or many in one place.
func (r *readingDay) write() (lines []*sentLine) {
	d := r.d
	target := r.anyTarget()
	count, mentions := oneOf(d, 1, 1, 1, 1, 2, 3, 9, 10+d.rand.IntN(25)), oneOf(d, 0, 10, 50, 100, 100)
	if r.floods > 0 && d.chance(10) {
		r.floods--
		count = maxPrinted - 5 + d.rand.IntN(60)
	}
	from, post := d.boss, fsm.Post{Room: target}
	if i := slices.IndexFunc(d.extras, func(a *actor) bool { return "@"+a.name == target }); i >= 0 {
		from, post = d.extras[i], fsm.Post{To: r.user.name}
	}
	for range count {
		l := &sentLine{word: fmt.Sprintf("w%04dz", len(r.lines)), place: r.places[target], forUser: post.To != ""}
		post.Text = l.word + oneOf(d, "", "", "", " deploy", "\nand more", strings.Repeat(" and so on", 7))
		if !l.forUser && d.chance(mentions) {
			l.forUser, post.Text = true, r.user.name+": "+post.Text
		}
		d.world.Advance(id.Millisecond) // MARKREAD names a message by its time
		l.id = d.world.OK(d.nodes["n3"].Inc, post.By(d.sessions[from], d.world.State(from.name).Token)).Event
		r.lines[l.word] = l
		r.unread[l.place] = append(r.unread[l.place], l)
		lines = append(lines, l)
	}
	r.record("%s gets %s", target, summaryOf(lines))
	return lines
}

func (r *readingDay) logIn(way string) *device {
	v := &device{actor: &actor{login: r.user.login, way: way}}
	v.sight = newSight(fmt.Sprintf("device %d (%s)", len(r.sights)+1, way), func() string { return v.actor.shows() })
	r.sights = append(r.sights, v.sight)
	r.devices = append(r.devices, v)
	r.d.people = append(r.d.people, v.actor)
	if way == overIRC {
		r.limit = maxReplayed
		startReadingIRC(r, v)
	} else {
		startReadingTerminal(r, v)
	}
	return v
}

// visit wakes a suspended device, or uses one that has been connected for a while.
func (r *readingDay) visit(v *device) {
	switch link := r.d.link(v.actor); {
	case v.suspended != nil:
		r.record("%s wakes", v.label)
		v.suspended.Suspend(false)
		v.suspended = nil
		r.idle(time.Second)
	case link.conn == nil || time.Since(link.since) < answerMillis*time.Millisecond:
		r.idle(time.Second)
	default:
		v.client.use()
	}
}

// suspend stops the output to a device. moniker chat and the bridge soon move to another node.
func (r *readingDay) suspend(v *device) {
	conn := r.d.link(v.actor).conn
	if conn == nil || v.suspended != nil {
		return
	}
	r.record("%s is suspended", v.label)
	clear(v.due)
	v.suspended = conn
	conn.Suspend(true)
}

// drop ends a device without a goodbye.
func (r *readingDay) drop(v *device) {
	r.record("%s is gone", v.label)
	clear(v.due)
	if conn := r.d.link(v.actor).conn; conn != nil {
		conn.Close()
	}
	r.remove(v)
}

func (r *readingDay) remove(v *device) {
	v.end()
	r.settle()
	r.devices = slices.DeleteFunc(r.devices, func(other *device) bool { return other == v })
}

// failOver kills nodes, while a user of another node writes.
func (r *readingDay) failOver() {
	for _, v := range r.devices {
		clear(v.due)
	}
	began := time.Now()
	r.record("nodes die")
	r.d.spawn(func() { r.write() })
	r.d.killNode()
	for _, v := range slices.Clone(r.devices) {
		switch {
		case v.died.Before(began):
		case v.way == plainSSH || v.way == withoutPty:
			r.drop(v)
		default:
			r.record("%s has lost its node", v.label)
		}
	}
}
