package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"moniker/test/support/fakentfy"
)

const (
	ntfyDelay      = 50 * time.Millisecond
	callsInFlight  = 16
	rateDuringCall = 25 // messages a second
	callText       = "we need you"
)

// slowNtfy stands in for an ntfy server that is slow to accept a push.
type slowNtfy struct {
	*fakentfy.Server
	accepted chan []byte // the body of each push
}

func startSlowNtfy(capacity int) *slowNtfy {
	n := &slowNtfy{accepted: make(chan []byte, capacity)}
	n.Server = fakentfy.Start(fakentfy.Handler(func(_ context.Context, body []byte) {
		<-time.After(ntfyDelay)
		select {
		case n.accepted <- body:
		default:
		}
	}))
	return n
}

// await returns the set of the next different requests that contain the text.
func (n *slowNtfy) await(count int, text string) (map[string]bool, error) {
	bodies := map[string]bool{}
	for len(bodies) < count {
		select {
		case body := <-n.accepted:
			if bytes.Contains(body, []byte(text)) {
				bodies[string(body)] = true
			}
		case <-time.After(defaultTimeout):
			return nil, fmt.Errorf("%d pushes have arrived instead of %d", len(bodies), count)
		}
	}
	return bodies, nil
}

// replay returns how long a bare HTTP client takes for the requests.
func (n *slowNtfy) replay(bodies map[string]bool) (time.Duration, error) {
	client := &http.Client{Transport: &http.Transport{MaxConnsPerHost: callsInFlight, MaxIdleConnsPerHost: callsInFlight}}
	defer client.CloseIdleConnections()
	began := time.Now()
	var requests sync.WaitGroup
	defer requests.Wait()
	for body := range bodies {
		requests.Go(func() {
			if response, err := client.Post(n.URL, "application/json", bytes.NewBufferString(body)); err == nil { // await notices a failure
				_, _ = io.Copy(io.Discard, response.Body)
				response.Body.Close()
			}
		})
	}
	_, err := n.await(len(bodies), callText)
	return time.Since(began), err
}

func measureCalls(b *bench) error {
	for _, members := range []int{max(1, b.users/10), b.users} {
		if err := b.withGroup(func(g *processGroup) error { return measureCall(b, g, members) }); err != nil {
			return err
		}
	}
	return nil
}

func measureCall(b *bench, g *processGroup, members int) error {
	ntfy := startSlowNtfy(members)
	defer ntfy.Close()
	others := []string{userName(members)} // the member whom measureDirectCall calls
	for i := range speakers {
		others = append(others, speakerName(i))
	}
	if err := startTeamWithPush(g, ntfy.URL, members, others...); err != nil {
		return err
	}
	c, connected := newClientPool(), max(1, members/10)
	defer c.disconnect()
	if err := errors.Join(c.addSpeakers(g.clientAddrs()[1:], speakers, speakerName), c.addListeners(g.clientAddrs(), 0, connected, loginConcurrency)); err != nil {
		return err
	}
	before, err := g.warmUpAndMeasureTraffic(c, rateDuringCall, connected, b.duration)
	if err != nil {
		return err
	}

	began := time.Now()
	if _, err := io.WriteString(c.speakers[0], "@all "+callText+"\n"); err != nil {
		return err
	}
	var bodies map[string]bool
	var took time.Duration
	during, err := c.postDuring(rateDuringCall, connected, func() (err error) {
		bodies, err = ntfy.await(members, callText)
		took = time.Since(began)
		return err
	})
	if err != nil {
		return err
	}
	bare, err := ntfy.replay(bodies)
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d members: the last push is accepted", members), "ms", millis(took)).withBaseline("bare client", millis(bare))
	b.add(fmt.Sprintf("%d members: delay meanwhile, p50", members), "ms", millis(percentile(during, 50))).withBaseline("before the call", before.p50)
	b.add(fmt.Sprintf("%d members: delay meanwhile, p99", members), "ms", millis(percentile(during, 99))).withBaseline("before the call", before.p99)
	return measureDirectCall(b, g, ntfy, c.speakers[0], members)
}

// measureDirectCall calls one more member, because a phone gets only one call a minute.
func measureDirectCall(b *bench, g *processGroup, ntfy *slowNtfy, caller io.Writer, members int) error {
	callee := userName(members)
	if err := addSubscribers(g, ntfy.URL, members, 1); err != nil {
		return err
	}
	began := time.Now()
	if _, err := fmt.Fprintf(caller, "/call %s %s\n", callee, callText); err != nil {
		return err
	}
	bodies, err := ntfy.await(1, callText)
	if err != nil {
		return err
	}
	took := time.Since(began)
	bare, err := ntfy.replay(bodies)
	b.add(fmt.Sprintf("%d members: the push of a /call is accepted", members), "ms", millis(took)).withBaseline("bare client", millis(bare))
	return err
}

// startTeamWithPush starts three nodes whose team has offline members with push. The others and callerNick are in the
// team too, without push.
func startTeamWithPush(g *processGroup, ntfy string, members int, others ...string) error {
	if err := startClusterFromState(g, 3, newTeamBuilder(members, others...), "--push", ntfy); err != nil {
		return err
	}
	return addSubscribers(g, ntfy, 0, members)
}

// addSubscribers logs users in, turns their push on, and disconnects them. The users are numbered from first.
func addSubscribers(g *processGroup, ntfy string, first, users int) error {
	c := newClientPool()
	defer c.disconnect()
	c.onLogin = func(_ string, in io.Writer, out io.Reader) error {
		_, err := io.WriteString(in, "/set push text\r")
		return errors.Join(err, readUntil(out, ntfy))
	}
	return c.addListeners(g.clientAddrs(), first, users, loginConcurrency)
}
