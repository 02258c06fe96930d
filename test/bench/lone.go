package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
)

// lonePause precedes each lone post, so that the work of the last post has ended on all nodes.
const lonePause = 10 * time.Millisecond

// measureLonePosts measures single posts on idle clusters.
func measureLonePosts(b *bench) (err error) {
	for _, nodes := range b.nodeCounts {
		err = errors.Join(err, b.withClusters(b.programs, nodes, func(clusters []*processGroup) error { return b.postInTurn(clusters, nodes) }))
	}
	return err
}

// withClusters calls f while a cluster of each program runs. The first node of each cluster is its leader.
func (b *bench) withClusters(programs []program, nodes int, f func([]*processGroup) error) error {
	if len(programs) == 0 {
		return f(nil)
	}
	return b.withProgram(programs[0], func(g *processGroup) error {
		if err := startMoniker(g, nodes, nil); err != nil {
			return err
		}
		if nodes > 1 {
			if _, err := g.runAdmin("node lead " + nodeName(0)); err != nil {
				return err
			}
		}
		return b.withClusters(programs[1:], nodes, func(rest []*processGroup) error { return f(append([]*processGroup{g}, rest...)) })
	})
}

// postInTurn lets a bot on the leader and on a follower of each cluster take turns to post, and records their times.
func (b *bench) postInTurn(clusters []*processGroup, nodes int) error {
	perCluster := min(nodes, 2)
	var bots []*postingBot
	for _, g := range clusters {
		for node := range perCluster {
			bot, err := newPostingBot(g.clientAddr(node), speakerName(node))
			if err != nil {
				return err
			}
			defer bot.Close()
			bots = append(bots, bot)
		}
	}
	times := make([][]time.Duration, len(bots))
	for range messageCount(100, b.duration) {
		for _, i := range rand.Perm(len(bots)) {
			<-time.After(lonePause)
			began := time.Now()
			if err := bots[i].post(); err != nil {
				return err
			}
			times[i] = append(times[i], time.Since(began))
		}
	}
	var results []result
	for ofCluster := range slices.Chunk(times, perCluster) {
		leader := millis(percentile(ofCluster[0], 50))
		figures := []figure{{"a lone post through the leader, p50", "ms", leader}}
		if nodes > 1 {
			follower := millis(percentile(ofCluster[1], 50))
			figures = append(figures, figure{"a lone post through a follower, p50", "ms", follower}, figure{"what the follower adds", "ms", follower - leader})
		}
		results = append(results, result{b.programs[len(results)].name, figures})
	}
	b.addResults(clusterName(nodes)+": ", results)
	return nil
}

// postingBot is a client of the JSON protocol that posts in a room of its own.
type postingBot struct {
	*ssh.Client
	room   string
	in     io.Writer
	events *bufio.Scanner
}

// newPostingBot logs in and joins the room. The caller must close the connection.
func newPostingBot(addr, name string) (bot *postingBot, err error) {
	err = retry(func() error { // a follower may not have applied the settings yet
		client, err := dial(addr, name, nil)
		if err != nil {
			return err
		}
		bot = &postingBot{Client: client, room: "#" + name}
		if err = bot.join(); err != nil {
			client.Close()
		}
		return err
	})
	return bot, err
}

func (p *postingBot) join() error {
	s, err := p.NewSession()
	if err != nil {
		return err
	}
	in, inErr := s.StdinPipe()
	out, outErr := s.StdoutPipe()
	if err := errors.Join(inErr, outErr, s.RequestSubsystem("moniker-json")); err != nil {
		return err
	}
	p.in, p.events = in, bufio.NewScanner(out)
	if err := p.request(`{"do":"hello","version":1}`, "hello"); err != nil {
		return err
	}
	return p.request(fmt.Sprintf(`{"do":"join","room":%q}`, p.room), "done")
}

// post posts a message and waits until it is accepted.
func (p *postingBot) post() error {
	return p.request(fmt.Sprintf(`{"do":"say","room":%q,"text":%q}`, p.room, sampleMessage), "done")
}

// request sends a request and waits for the named event.
func (p *postingBot) request(request, event string) error {
	defer time.AfterFunc(defaultTimeout, func() { p.Close() }).Stop()
	if _, err := io.WriteString(p.in, request+"\n"); err != nil {
		return err
	}
	for p.events.Scan() {
		switch line := p.events.Text(); {
		case strings.Contains(line, `"event":"`+event+`"`):
			return nil
		case strings.Contains(line, `"event":"refused"`):
			return fmt.Errorf("%s: %s", request, line)
		}
	}
	return fmt.Errorf("%s: %w", request, cmp.Or(p.events.Err(), io.ErrUnexpectedEOF))
}
