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
	largeRoom        = "#r0"
	largeRoomRate    = 25          // lines a second while the large room talks
	shortGracePeriod = time.Second // value of lease.grace while grace period expiry is measured

	keepalivePeriod = 3 * time.Second // the default of keepalive.interval
)

// largeRoomBench is a benchmark on a three-node cluster whose leader serves many users in one room.
type largeRoomBench struct {
	*bench
	*processGroup
	size       int      // users in the room
	quarter    int      // number of users who leave the room
	bystanders *process // child process whose clients measure latency during the load; see runBystanderClients
	err        error    // first error; after an error, the methods of largeRoomBench do nothing
}

// measureOutsideLargeRoom runs the "elsewhere" scenario, in which one user acts outside the large room. It does
// nothing if the "crowd" scenario is selected too. In that case measureLargeRoom runs both scenarios together, so
// that the slow logins happen only once.
func measureOutsideLargeRoom(b *bench) error {
	if slices.Contains(b.only, "crowd") {
		return nil
	}
	return measureLargeRoom(b)
}

// measureLargeRoom logs many users in to one room, and then runs the "crowd" scenario, the "elsewhere" scenario or
// both, depending on which are selected.
func measureLargeRoom(b *bench) error {
	return b.withGroup(func(g *processGroup) error {
		h := &largeRoomBench{bench: b, processGroup: g, size: 5 * b.users, quarter: 5 * b.users / 4}
		known := h.size + h.quarter + 4 // the users who are not in the large room share a separate room
		stay, gone := newClientPool(), newClientPool()
		defer stay.disconnect()
		defer gone.disconnect()
		if err := startClusterFromState(g, 3, newPopulatedBuilder(known, known, h.size)); err != nil {
			return err
		}
		h.runUnlessFailed(func() error { _, err := g.runAdmin("node lead " + nodeName(0)); return err })
		var emptyRoomCost [2]nodeCost
		if slices.Contains(b.only, "elsewhere") {
			emptyRoomCost = h.measureLoginAndJoin("first")
		}
		empty := h.measureIdleCost(b.duration / 3)
		var resident float64
		bare := h.callFirstNode("resident")
		h.runUnlessFailed(func() (err error) {
			resident, err = g.measureRSSPerSession(h.size, func() error {
				return errors.Join(stay.addListeners(h.leaderAddrs(), h.quarter, h.size-h.quarter, loginConcurrency),
					gone.addListeners(h.leaderAddrs(), 0, h.quarter, loginConcurrency))
			})
			return err
		})
		if slices.Contains(b.only, "crowd") {
			idle := h.measureIdleCost(min(3*b.duration, keepalivePeriod))
			h.record(fmt.Sprintf("%d sessions, nobody types: CPU of their node", h.size), "% of a core", 100*idle.cpu).withBaseline("without them", 100*empty.cpu)
			h.record("RSS of a session, after the logins", "KiB", resident)
			h.record("the same, once the node has returned its garbage", "KiB", 1024*(h.callFirstNode("resident")-bare)/float64(h.size))
			h.measureChurn(gone, idle)
			if slices.Contains(b.only, "elsewhere") {
				// replace the sessions of the users who left
				h.runUnlessFailed(func() error { return stay.addListeners(h.leaderAddrs(), h.size, h.quarter, loginConcurrency) })
			}
		}
		if slices.Contains(b.only, "elsewhere") {
			h.measureSessionOverhead(emptyRoomCost)
		}
		return h.err
	})
}

func (h *largeRoomBench) leaderAddrs() []string { return h.clientAddrs()[:1] }

func (h *largeRoomBench) runUnlessFailed(f func() error) {
	if h.err == nil {
		h.err = f()
	}
}

// record adds a measurement to the report, unless an earlier step has failed.
func (h *largeRoomBench) record(what, unit string, value float64) *measurement {
	if h.err != nil {
		return &measurement{}
	}
	return h.add(what, unit, value)
}

// callFirstNode sends a command to the first node's process and returns the result.
func (h *largeRoomBench) callFirstNode(command string) (answer float64) {
	h.runUnlessFailed(func() (err error) { answer, err = h.nodes[0].call(command); return err })
	return answer
}

// readMetric returns a metric of the first node.
func (h *largeRoomBench) readMetric(metric string) (value float64) {
	h.runUnlessFailed(func() (err error) { value, err = h.metric(metric); return err })
	return value
}

// nodeCost holds the CPU seconds and the goroutine wake-ups that the first node has used.
type nodeCost struct{ cpu, wakeUps float64 }

// measureCost runs f and waits until the node is idle again. It returns the CPU time and goroutine wake-ups that the
// node used, minus the amount that an idle node uses in the same time.
func (h *largeRoomBench) measureCost(idlePerSecond nodeCost, f func() error) nodeCost {
	began, before := time.Now(), nodeCost{h.callFirstNode("cpu"), h.callFirstNode("wake-ups")}
	h.runUnlessFailed(f)
	h.callFirstNode("settle")
	after, took := nodeCost{h.callFirstNode("cpu"), h.callFirstNode("wake-ups")}, time.Since(began).Seconds()
	return nodeCost{after.cpu - before.cpu - took*idlePerSecond.cpu, after.wakeUps - before.wakeUps - took*idlePerSecond.wakeUps}
}

// measureIdleCost returns the node's CPU time and goroutine wake-ups per second while all users are idle.
func (h *largeRoomBench) measureIdleCost(duration time.Duration) nodeCost {
	h.callFirstNode("settle")
	began := time.Now()
	all := h.measureCost(nodeCost{}, func() error { <-time.After(duration); return nil })
	took := time.Since(began).Seconds()
	return nodeCost{all.cpu / took, all.wakeUps / took}
}

// measureChurn lets a quarter of the users talk, disconnects them and lets their grace periods expire. The same number
// of new users then log in, join the room and quit.
func (h *largeRoomBench) measureChurn(gone *clientPool, idle nodeCost) {
	newcomers, first := newClientPool(), h.size+h.quarter
	defer newcomers.disconnect()
	h.bystanders = &process{name: "others", args: append([]string{childArg, "others", fmt.Sprint(first)}, h.clientAddrs()[:2]...)}
	defer h.bystanders.stop(syscall.SIGKILL)
	h.runUnlessFailed(h.bystanders.start)
	h.measureDisruption("talk", fmt.Sprintf("%d terminals get %d lines a second", h.size, largeRoomRate), idle, func() error {
		return takeTurnsTalking(gone.keyboards, 5*h.duration)
	})
	h.runUnlessFailed(func() error { return h.applySettings(fmt.Sprint("lease.grace ", shortGracePeriod)) })
	h.measureDisruption("graces", fmt.Sprintf("the graces of %d of %d users in a room end", h.quarter, h.size), idle, func() error {
		err := h.endSessionsAndWait(gone.disconnect)
		<-time.After(shortGracePeriod + shortGracePeriod/4)
		return err
	})
	h.runUnlessFailed(func() error { return h.applySettings("lease.grace 10m") })
	newcomers.onLogin = func(name string, in io.Writer, out io.Reader) error {
		joined := make(chan error, 1)
		go func() { joined <- readUntil(out, largeRoom+" "+name+"> ") }()
		for { // retry, because a node drops the command if it has no leader
			_, _ = io.WriteString(in, "/join "+largeRoom+"\r") // if the write fails, the read fails too and reports the error
			select {
			case err := <-joined:
				return err
			case <-time.After(10 * time.Second):
			}
		}
	}
	h.measureDisruption("arrival", fmt.Sprintf("%d newcomers log in and join it", h.quarter), idle, func() error {
		return newcomers.addListeners(h.leaderAddrs(), first+4, h.quarter, h.quarter)
	})
	h.measureDisruption("quit", "they quit", idle, func() error {
		return h.endSessionsAndWait(func() {
			for _, keyboard := range newcomers.keyboards {
				_, _ = io.WriteString(keyboard, "/quit\r") // a write error means that the session has already ended
			}
		})
	})
}

// takeTurnsTalking types largeRoomRate lines a second, each at the next keyboard.
func takeTurnsTalking(keyboards []io.Writer, duration time.Duration) error {
	turns := time.Tick(time.Second / largeRoomRate)
	for i, began := 0, time.Now(); time.Since(began) < duration; i++ {
		<-turns
		if _, err := fmt.Fprintf(keyboards[i%len(keyboards)], "this is line %d for the whole room\r", i); err != nil {
			return err
		}
	}
	return nil
}

// endSessionsAndWait runs a callback that ends a quarter of the room's sessions, and waits until the first node's
// session count has dropped accordingly.
func (h *largeRoomBench) endSessionsAndWait(end func()) error {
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

// measureDisruption makes the first node the leader and runs the given action. It records the action's impact on the
// cluster and on the message latency of uninvolved users (the bystanders), who post ten messages per second.
func (h *largeRoomBench) measureDisruption(name, what string, idle nodeCost, action func() error) {
	h.runUnlessFailed(func() error { _, err := h.runAdmin("node lead " + nodeName(0)); return err })
	if h.err != nil {
		return
	}
	readOnly := h.readMetric("moniker_times_read_only_total")
	h.runUnlessFailed(func() error { _, err := h.bystanders.call("talk"); return err })
	var spent nodeCost
	var wait float64
	elections, err := h.countElections(func() error {
		_, err := h.measureCPU(name, func() error { spent = h.measureCost(idle, action); return nil })
		if err == nil {
			wait, err = h.bystanders.call("longest")
		}
		return err
	})
	h.runUnlessFailed(func() error { return err })
	h.record(what+": CPU of their node", "ms", 1e3*spent.cpu)
	h.record(what+": longest delay of another user's line", "ms", wait)
	h.record(what+": elections", "", elections)
	h.record(what+": times that the node became read-only", "", h.readMetric("moniker_times_read_only_total")-readOnly)
}

// runBystanderClients is the main function of a child process that connects one speaker and one listener to each
// address. They run in a separate process so that the benchmark's other clients do not add to their latency. The
// "talk" command starts posting ten messages per second. The "longest" command stops posting and returns the maximum
// latency.
func runBystanderClients(firstUser string, addrs []string) error {
	first, err := strconv.Atoi(firstUser)
	others := newClientPool()
	others.deliveryTimeout = 5 * time.Second
	if err := errors.Join(err, others.addListeners(addrs, first, len(addrs), 1),
		others.addSpeakers(addrs, len(addrs), func(i int) string { return userName(first + len(addrs) + i) })); err != nil {
		return err
	}
	var end chan time.Time
	longest := make(chan time.Duration)
	serveParent(commandHandlers{
		"talk": func(string) (float64, error) {
			end = make(chan time.Time)
			go func() {
				began := time.Now()
				delays, err := others.postAtRate(10, len(addrs), end)
				<-end
				if err != nil { // count a lost message as delayed for the entire measurement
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

// measureSessionOverhead measures how much more a login or a join outside the large room costs while the large room's
// users are connected.
func (h *largeRoomBench) measureSessionOverhead(emptyRoomCost [2]nodeCost) {
	h.scenario = "elsewhere"
	h.runUnlessFailed(h.slowDownKeepalives)
	<-time.After(min(3*h.duration, keepalivePeriod)) // wait until every session has switched to the long keepalive interval
	for i, c := range h.measureLoginAndJoin("second") {
		what := fmt.Sprintf("%s, beside %d sessions: ", [...]string{"a newcomer's login", "a join in another room"}[i], h.size)
		h.record(what+"CPU", "ms", 1e3*c.cpu).withBaseline("without them", 1e3*emptyRoomCost[i].cpu)
		h.record(what+"wake-ups of goroutines", "", c.wakeUps).withBaseline("without them", emptyRoomCost[i].wakeUps)
	}
}

// measureLoginAndJoin returns the median cost of a new user logging in to the lobby, and of that user joining a new
// room.
func (h *largeRoomBench) measureLoginAndJoin(prefix string) (medians [2]nodeCost) {
	idle := h.measureIdleCost(h.duration / 3)
	var cpu, wakeUps [2][]float64
	for i := range 5 {
		var u *interactiveUser
		name := fmt.Sprint(prefix, i)
		for step, action := range []func() error{
			func() (err error) { u, err = newInteractiveUser(h.clientAddr(0), name); return err },
			func() error { return u.typeAndWait("/join #"+name+"\r", "#"+name+" "+name+"> ") },
		} {
			c := h.measureCost(idle, action)
			cpu[step], wakeUps[step] = append(cpu[step], c.cpu), append(wakeUps[step], c.wakeUps)
		}
		if u != nil {
			h.measureCost(idle, u.Close)
		}
	}
	for step := range medians {
		medians[step] = nodeCost{percentile(cpu[step], 50), percentile(wakeUps[step], 50)}
	}
	return medians
}
