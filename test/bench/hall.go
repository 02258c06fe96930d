package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"syscall"
	"time"
)

const (
	hallRoom  = "#r0"
	hallGrace = time.Second // lease.grace, while the graces end

	keepalivePeriod = 3 * time.Second // the default of keepalive.interval
)

// hall is three nodes. The leader has many users in one room.
type hall struct {
	*bench
	*group
	size    int      // users in the room
	quarter int      // those of them who leave
	others  *process // see runOthers
	err     error    // the first one; the methods do nothing after it
}

// measureElsewhere leaves its figures to the part crowd if that runs too, because the logins take most of the time.
func measureElsewhere(b *bench) error {
	if slices.Contains(b.only, "crowd") {
		return nil
	}
	return measureHall(b)
}

// measureHall measures the parts crowd and elsewhere, as far as they are chosen.
func measureHall(b *bench) error {
	return b.withGroup(func(g *group) error {
		h := &hall{bench: b, group: g, size: 5 * b.users, quarter: 5 * b.users / 4}
		known := h.size + h.quarter + 4 // those beyond the hall have a room of their own
		stay, gone := newCrowd(), newCrowd()
		defer stay.leave()
		defer gone.leave()
		if err := startWith(g, 3, crowded(known, known, h.size)); err != nil {
			return err
		}
		h.try(func() error { _, err := g.admin("node lead " + nodeName(0)); return err })
		var alone [2]cost
		if slices.Contains(b.only, "elsewhere") {
			alone = h.actElsewhere("first")
		}
		empty := h.rest(b.length / 3)
		var resident float64
		bare := h.ask("resident")
		h.try(func() (err error) {
			resident, err = g.growth(h.size, func() error {
				return errors.Join(stay.come(h.leader(), h.quarter, h.size-h.quarter, calmly), gone.come(h.leader(), 0, h.quarter, calmly))
			})
			return err
		})
		if slices.Contains(b.only, "crowd") {
			idle := h.rest(min(3*b.length, keepalivePeriod))
			h.note(fmt.Sprintf("%d sessions, nobody types: CPU of their node", h.size), "% of a core", 100*idle.cpu).beside("without them", 100*empty.cpu)
			h.note("RSS of a session, after the logins", "KiB", resident)
			h.note("the same, once the node has returned its garbage", "KiB", 1024*(h.ask("resident")-bare)/float64(h.size))
			h.leaveAndArrive(gone, idle)
			if slices.Contains(b.only, "elsewhere") {
				h.try(func() error { return stay.come(h.leader(), h.size, h.quarter, calmly) }) // for those who have left
			}
		}
		if slices.Contains(b.only, "elsewhere") {
			h.elsewhere(alone)
		}
		return h.err
	})
}

func (h *hall) leader() []string { return h.clientAddrs()[:1] }

func (h *hall) try(f func() error) {
	if h.err == nil {
		h.err = f()
	}
}

// note adds a figure, unless something has failed.
func (h *hall) note(what, unit string, value float64) *figure {
	if h.err != nil {
		return &figure{}
	}
	return h.add(what, unit, value)
}

// ask gives a command to the process of the first node.
func (h *hall) ask(command string) (answer float64) {
	h.try(func() (err error) { answer, err = h.nodes[0].ask(command); return err })
	return answer
}

// read returns a metric of the first node.
func (h *hall) read(metric string) (value float64) {
	h.try(func() (err error) { value, err = h.metric(metric); return err })
	return value
}

// cost holds the work of the first node: seconds of CPU, and wake-ups of goroutines.
type cost struct{ cpu, wakeUps float64 }

// spend returns what f costs until the node is calm again, beyond what each second costs anyway.
func (h *hall) spend(anyway cost, f func() error) cost {
	began, before := time.Now(), cost{h.ask("cpu"), h.ask("wake-ups")}
	h.try(f)
	h.ask("settle")
	after, took := cost{h.ask("cpu"), h.ask("wake-ups")}, time.Since(began).Seconds()
	return cost{after.cpu - before.cpu - took*anyway.cpu, after.wakeUps - before.wakeUps - took*anyway.wakeUps}
}

// rest returns what a second costs in which nobody does anything.
func (h *hall) rest(length time.Duration) cost {
	h.ask("settle")
	began := time.Now()
	all := h.spend(cost{}, func() error { <-time.After(length); return nil })
	took := time.Since(began).Seconds()
	return cost{all.cpu / took, all.wakeUps / took}
}

// leaveAndArrive lets a quarter of the users lose their links and stay away. As many newcomers arrive, and quit.
func (h *hall) leaveAndArrive(gone *crowd, idle cost) {
	newcomers, first := newCrowd(), h.size+h.quarter
	defer newcomers.leave()
	h.others = &process{name: "others", args: append([]string{asChild, "others", fmt.Sprint(first)}, h.clientAddrs()[:2]...)}
	defer h.others.end(syscall.SIGKILL)
	h.try(h.others.start)
	h.try(func() error { return h.set(fmt.Sprint("lease.grace ", hallGrace)) })
	h.upheaval("graces", fmt.Sprintf("the graces of %d of %d users in a room end", h.quarter, h.size), idle, func() error {
		err := h.awaitEnds(gone.leave)
		<-time.After(hallGrace + hallGrace/4)
		return err
	})
	h.try(func() error { return h.set("lease.grace 10m") })
	newcomers.entering = func(name string, in io.Writer, out io.Reader) error {
		joined := make(chan error, 1)
		go func() { joined <- readUntil(out, hallRoom+" "+name+"> ") }()
		for { // a node without a leader gives a command up
			_, _ = io.WriteString(in, "/join "+hallRoom+"\r") // if it fails, so does the reader
			select {
			case err := <-joined:
				return err
			case <-time.After(10 * time.Second):
			}
		}
	}
	h.upheaval("arrival", fmt.Sprintf("%d newcomers log in and join it", h.quarter), idle, func() error {
		return newcomers.come(h.leader(), first+4, h.quarter, h.quarter)
	})
	h.upheaval("quit", "they quit", idle, func() error {
		return h.awaitEnds(func() {
			for _, keyboard := range newcomers.keyboards {
				_, _ = io.WriteString(keyboard, "/quit\r") // a session that has ended is gone as well
			}
		})
	})
}

// awaitEnds calls end, and waits until the first node has a quarter of the hall's sessions less.
func (h *hall) awaitEnds(end func()) error {
	before, err := h.metric("moniker_sessions")
	if err != nil {
		return err
	}
	end()
	return retry(func() error {
		now, err := h.metric("moniker_sessions")
		if err == nil && now > before-float64(h.quarter) {
			return fmt.Errorf("only %.0f sessions have ended", before-now)
		}
		return err
	})
}

// upheaval measures what the crowd does to the cluster and to the others, who say ten lines a second. It
// begins with the first node as the leader.
func (h *hall) upheaval(name, what string, idle cost, act func() error) {
	h.try(func() error { _, err := h.admin("node lead " + nodeName(0)); return err })
	if h.err != nil {
		return
	}
	readOnly := h.read("moniker_times_read_only_total")
	h.try(func() error { _, err := h.others.ask("talk"); return err })
	var spent cost
	var wait float64
	elections, err := h.elections(func() error {
		_, err := h.cpu(name, func() error { spent = h.spend(idle, act); return nil })
		if err == nil {
			wait, err = h.others.ask("longest")
		}
		return err
	})
	h.try(func() error { return err })
	h.note(what+": CPU of their node", "ms", 1e3*spent.cpu)
	h.note(what+": longest delay of another user's line", "ms", wait)
	h.note(what+": elections", "", elections)
	h.note(what+": times that the node became read-only", "", h.read("moniker_times_read_only_total")-readOnly)
}

// runOthers runs a child process with a speaker and a terminal on each of some nodes. In the process of the
// crowd, their lines would also wait for its clients. They say ten lines a second from "talk" until "longest".
func runOthers(firstUser string, addrs []string) error {
	first, err := strconv.Atoi(firstUser)
	others := newCrowd()
	others.patience = 5 * time.Second
	if err := errors.Join(err, others.come(addrs, first, len(addrs), 1),
		others.addSpeakers(addrs, len(addrs), func(i int) string { return userName(first + len(addrs) + i) })); err != nil {
		return err
	}
	var end chan time.Time
	longest := make(chan time.Duration)
	obey(commands{
		"talk": func(string) (float64, error) {
			end = make(chan time.Time)
			go func() {
				began := time.Now()
				delays, err := others.talk(10, len(addrs), end)
				<-end
				if err != nil { // a line that never comes has waited for all this time
					delays = append(delays, time.Since(began))
				}
				longest <- slices.Max(delays)
			}()
			return 0, nil
		},
		"longest": func(string) (float64, error) {
			close(end)
			return millis(<-longest), nil
		},
	})
	return nil
}

// elsewhere measures what the sessions of the hall add to the cost of actions that they do not show.
func (h *hall) elsewhere(alone [2]cost) {
	h.part = "elsewhere"
	h.try(h.calmKeepalives)
	<-time.After(min(3*h.length, keepalivePeriod)) // until each session has had its last keepalive
	for i, c := range h.actElsewhere("second") {
		what := fmt.Sprintf("%s, beside %d sessions: ", [...]string{"a newcomer's login", "a join in another room"}[i], h.size)
		h.note(what+"CPU", "ms", 1e3*c.cpu).beside("without them", 1e3*alone[i].cpu)
		h.note(what+"wake-ups of goroutines", "", c.wakeUps).beside("without them", alone[i].wakeUps)
	}
}

// actElsewhere returns the median costs of a newcomer's login to the lobby, and of a join of a new room.
func (h *hall) actElsewhere(prefix string) (medians [2]cost) {
	idle := h.rest(h.length / 3)
	var cpu, wakeUps [2][]float64
	for i := range 5 {
		var u *user
		name := fmt.Sprint(prefix, i)
		for step, act := range []func() error{
			func() (err error) { u, err = newUser(h.clientAddr(0), name); return err },
			func() error { return u.enter("/join #"+name+"\r", "#"+name+" "+name+"> ") },
		} {
			c := h.spend(idle, act)
			cpu[step], wakeUps[step] = append(cpu[step], c.cpu), append(wakeUps[step], c.wakeUps)
		}
		if u != nil {
			h.spend(idle, u.Close)
		}
	}
	for step := range medians {
		medians[step] = cost{percentile(cpu[step], 50), percentile(wakeUps[step], 50)}
	}
	return medians
}
