package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"
	"time"

	"moniker/test/support/fakentfy"
)

const pushDelay = 30 * time.Second // how long a mention must stay unread before it is pushed

type pushVariant struct {
	name      string
	on, hangs bool
}

// measurePush measures the large room with push off and on, and compares each variant with the median of push off.
func measurePush(b *bench) error {
	variants := []pushVariant{
		{name: "off-1"}, {name: "ntfy-answers", on: true}, {name: "off-2"}, {name: "ntfy-hangs", on: true, hangs: true}, {name: "off-3"},
	}
	costs := make([]trafficStats, len(variants))
	var off struct{ cpu, p50, p99 samples }
	for i, v := range variants {
		err := b.withGroup(func(g *processGroup) (err error) {
			costs[i], err = v.measure(b, g)
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
		if !v.on {
			off.cpu.add(costs[i].cpu)
			off.p50.add(costs[i].p50)
			off.p99.add(costs[i].p99)
		}
	}
	for i, v := range variants {
		b.add(v.name+": CPU of a delivery", "us", costs[i].cpu).withBaseline("push off", off.cpu.Median)
		b.add(v.name+": delay, p50", "ms", costs[i].p50).withBaseline("push off", off.p50.Median)
		b.add(v.name+": delay, p99", "ms", costs[i].p99).withBaseline("push off", off.p99.Median)
	}
	return nil
}

// measure starts a cluster and measures its traffic from the time when the first push is due. If push is on, it adds
// the number of requests to the report, and fails if there were none.
func (v pushVariant) measure(b *bench, g *processGroup) (cost trafficStats, err error) {
	var requests atomic.Int64
	ntfy := fakentfy.Start(fakentfy.Handler(func(ctx context.Context, _ []byte) {
		requests.Add(1)
		if v.hangs {
			<-ctx.Done()
		}
	}))
	defer ntfy.Close()
	if g.profileDir != "" {
		g.profileDir = filepath.Join(g.profileDir, v.name)
	}
	var options []string
	command, reply := "/set push off\r", "nothing is sent"
	if v.on {
		options = []string{"--push", ntfy.URL}
		command, reply = "/set push text\r", ntfy.URL
	}
	if err := startMoniker(g, 3, nil, options...); err != nil {
		return cost, err
	}

	room := b.roomLoads()[0]
	c := newClientPool()
	defer c.disconnect()
	if err := errors.Join(g.applySettings("registration.auto 1"), c.addSpeakers(g.clientAddrs()[:2], speakers, speakerName)); err != nil {
		return cost, err
	}
	c.mentions = true
	c.onLogin = func(_ string, in io.Writer, out io.Reader) error {
		_, err := io.WriteString(in, command)
		return errors.Join(err, readUntil(out, reply))
	}
	if err := c.addListeners(g.clientAddrs(), 0, room.users, loginConcurrency); err != nil {
		return cost, err
	}

	defer pauseGC()()
	if _, err := c.postAtRate(room.perSecond, room.users, time.After(pushDelay)); err != nil {
		return cost, err
	}
	requests.Store(0)
	cost, err = g.measureTraffic(c, room.perSecond, room.users, 15*b.duration)
	if err != nil || !v.on {
		return cost, err
	}
	if requests.Load() == 0 {
		return cost, errors.New("the run is invalid, because ntfy received no request during the measurement")
	}
	b.add(v.name+": requests during the measurement", "", float64(requests.Load()))
	return cost, nil
}
