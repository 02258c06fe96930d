package sim

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/test/support/long"
)

// The tests in this file flip one bit in the raft.db of a stopped node that is behind. They start that node alone, then
// a second node, and then the third. These laws hold for every bit:
//
//   - The damaged node serves correctly, or it refuses to start or stops with an error that names the file.
//   - It never leads or serves alone, and never starts with another index, term, type or data in an entry.
//   - No healthy node stops. Both have every acknowledged message, and accept a new one.
//   - A registered nickname keeps its owner.

func TestFlippedTermVoterCountOrWitnessDoesNoHarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStoppedCluster(t)
		last, configuration := s.entries[len(s.entries)-1], s.newestConfiguration()
		for _, f := range []flip{
			{"a later witnessed index", s.stableRecord("moniker.witness").value.to - 1, 6},
			{"one server instead of three", s.find(configuration.value, "Servers").to, 1},
			{"a later term in the last entry", s.find(last.value, "Term").to, 3},
		} {
			if _, err := s.try(f); err != nil {
				t.Errorf("%s: %v", f.what, err)
			}
		}
		if !t.Failed() {
			s.rejoinEmpty() // n1 still has the last of these files.
		}
	})
}

func TestNoFlippedBitInRaftFileDoesHarm(t *testing.T) {
	long.Only(t, "it starts a node on thousands of files")
	t.Parallel()
	for name, fields := range map[string]func(*stoppedCluster) []field{
		"last entry":          func(s *stoppedCluster) []field { return s.framing(s.entries[len(s.entries)-1]) },
		"entry before last":   func(s *stoppedCluster) []field { return s.framing(s.entries[len(s.entries)-2]) },
		"configuration entry": func(s *stoppedCluster) []field { return s.framing(s.newestConfiguration()) },
		"stable store":        (*stoppedCluster).stableValues,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newStoppedCluster(t)
				s.tryEachBit(fields(s))
			})
		})
	}
}

// field is a named part of raft.db.
type field struct {
	name string
	span
}

// flip selects one bit of raft.db.
type flip struct {
	what    string
	at, bit int
}

// outcome is what the damaged node does.
type outcome int

const (
	refuses outcome = iota
	stops
	serves
)

// storedEntry is a log entry and its place in raft.db.
type storedEntry struct {
	raft.Log
	boltRecord
}

// stoppedCluster is a cluster of three stopped nodes whose files can be restored.
type stoppedCluster struct {
	*Cluster
	damaged *Node
	healthy []*Node
	restore map[*Node]func()
	path    string        // the damaged node's raft.db
	file    boltImage     // its intact content
	entries []storedEntry // its log
	history []string      // the messages that were acknowledged before the nodes stopped
}

const (
	raftFile       = "raft.db"
	registeredNick = "boss"
)

// newStoppedCluster returns a cluster in which n1 has missed ten messages and a registration. n1 is the first server
// of the configuration, so it is the one that remains if the list is cut short. Its snapshot is older than that
// configuration.
func newStoppedCluster(t *testing.T) *stoppedCluster {
	c := NewOnDisk(t, 1, nil)
	n1 := c.Nodes[0]
	c.must(n1.Inspector().Raft.Snapshot().Error())
	s := &stoppedCluster{Cluster: c, damaged: n1, restore: map[*Node]func(){}, path: filepath.Join(n1.Dir(), raftFile)}
	s.healthy = []*Node{c.Join(member.Voter), c.Join(member.Voter)}
	c.AwaitVoters(3)
	time.Sleep(10 * time.Second) // Give n1 time to record the progress of the others.
	c.must(postAsNewUser(n1, "first", &s.history))
	n1.Stop()
	for i := range 10 {
		c.must(postAsNewUser(s.healthy[0], fmt.Sprint("missed", i), &s.history))
	}
	seat, _ := mustClaimNick(t, s.healthy[0], alice, registeredNick)
	registered := make(chan error, 1)
	seat.Do(func(s id.Session, token id.Token) fsm.Command {
		return fsm.KeepNick{Session: s, Token: token, Keep: true}
	}, func(a fsm.Answer, err error) { registered <- refusalOrError(a, err) })
	c.must(<-registered)

	c.Close()
	for _, n := range c.Nodes {
		s.restore[n] = n.BackUpDisk()
	}
	s.readFile()
	if got, err := s.run(); got != serves || err != nil {
		t.Fatalf("n1 does not serve correctly on its intact file: %v", err)
	}
	return s
}

// readFile sets s.file and s.entries.
func (s *stoppedCluster) readFile() {
	var err error
	s.file, err = os.ReadFile(s.path)
	s.must(err)
	log, err := raftboltdb.NewBoltStore(s.path)
	s.must(err)
	defer log.Close()
	for _, r := range s.file.bucket("logs") {
		e := storedEntry{boltRecord: r}
		s.must(log.GetLog(binary.BigEndian.Uint64(s.file.bytes(r.key)), &e.Log))
		s.entries = append(s.entries, e)
	}
}

func (s *stoppedCluster) newestConfiguration() (newest storedEntry) {
	for _, e := range s.entries {
		if e.Type == raft.LogConfiguration {
			newest = e
		}
	}
	return newest
}

// find returns the last occurrence of a MessagePack field name, with the byte that holds its length.
func (s *stoppedCluster) find(in span, name string) span {
	const shortString = 0xa0
	encoded := append([]byte{shortString + byte(len(name))}, name...)
	at := bytes.LastIndex(s.file.bytes(in), encoded)
	if at < 0 {
		s.T.Fatalf("there is no field %s in %q", name, s.file.bytes(in))
	}
	return span{in.from + at, in.from + at + len(encoded)}
}

// framing returns all bytes that belong to an entry, except for the payload of a command.
func (s *stoppedCluster) framing(e storedEntry) []field {
	fields := []field{{"page header", e.header}, {"element", e.element}, {"key", e.key}}
	rest := e.value
	for _, name := range slices.Backward([]string{"AppendedAt", "Data", "Extensions", "Index", "Term", "Type"}) {
		label := s.find(rest, name)
		value := span{label.to, rest.to}
		if name == "Data" && e.Type == raft.LogCommand {
			value.to -= len(e.Data)
		}
		fields = append(fields, field{"name of " + name, label}, field{name, value})
		rest.to = label.from
	}
	return append(fields, field{"number of fields", rest})
}

func (s *stoppedCluster) stableRecord(key string) boltRecord {
	all := s.file.bucket("conf")
	i := slices.IndexFunc(all, func(r boltRecord) bool { return string(s.file.bytes(r.key)) == key })
	if i < 0 {
		s.T.Fatalf("the stable store has no %s", key)
	}
	return all[i]
}

func (s *stoppedCluster) stableValues() (fields []field) {
	for _, key := range []string{"CurrentTerm", "moniker.snapshot", "moniker.witness", "moniker.store"} {
		fields = append(fields, field{key, s.stableRecord(key).value})
	}
	return fields
}

// tryEachBit reports each bit of the fields that does harm. It also fails the test unless the damaged node refuses some
// files and serves on others. With the race detector, it tries only a sample.
func (s *stoppedCluster) tryEachBit(fields []field) {
	stride := 1
	if long.Race {
		stride = 29
	}
	var total [serves + 1]int
	for _, f := range fields {
		var count [serves + 1]int
		for i := 0; i < 8*(f.to-f.from); i += stride {
			one := flip{fmt.Sprintf("%s, byte %d, bit %d", f.name, i/8, i%8), f.from + i/8, i % 8}
			got, err := s.try(one)
			if err != nil {
				s.T.Errorf("%s: %v", one.what, err)
				continue
			}
			count[got]++
			total[got]++
		}
		s.T.Logf("%s: the node refuses %d files, stops on %d and serves on %d", f.name, count[refuses], count[stops], count[serves])
	}
	if total[refuses] == 0 || total[serves] == 0 {
		s.T.Errorf("the run is inconclusive: the node refuses %d files and serves on %d", total[refuses], total[serves])
	}
}

// try restores the damaged node, flips a bit and runs the cluster. The error is the law that was broken.
func (s *stoppedCluster) try(f flip) (outcome, error) {
	s.restore[s.damaged]()
	file := slices.Clone(s.file)
	file[f.at] ^= 1 << f.bit
	s.must(os.WriteFile(s.path, file, 0o600))
	return s.run()
}

// run starts the damaged node, and then the others unless it refuses. It leaves all nodes stopped.
func (s *stoppedCluster) run() (outcome, error) {
	if err := s.damaged.TryStart(); err != nil {
		return refuses, checkNamesFile(err)
	}
	defer s.Close()
	if err := errors.Join(s.checkEntries(), s.checkAlone(), s.checkWithOthers()); err != nil {
		return serves, err
	}
	if !s.damaged.Running() {
		return stops, checkNamesFile(s.damaged.Err)
	}
	return serves, nil
}

func checkNamesFile(err error) error {
	if !strings.Contains(fmt.Sprint(err), raftFile) {
		return fmt.Errorf("the error does not name the file: %v", err)
	}
	return nil
}

// checkEntries returns an error if the damaged node has started with a changed entry, by which it would vote and lead.
func (s *stoppedCluster) checkEntries() error {
	for _, e := range s.entries {
		var got raft.Log
		err := s.damaged.disk.GetLog(e.Index, &got)
		if err == nil && (got.Index != e.Index || got.Term != e.Term || got.Type != e.Type || !bytes.Equal(got.Data, e.Data)) {
			return fmt.Errorf("it starts although entry %d has changed", e.Index)
		}
	}
	return nil
}

func (s *stoppedCluster) checkAlone() error {
	const severalElections = 2 * time.Second
	n := s.damaged
	if happensWithin(severalElections, func() bool { return n.Inspector().Raft.State() == raft.Leader || n.IsServing() }) {
		return errors.New("it leads or serves alone")
	}
	return nil
}

// checkWithOthers starts the healthy nodes in turn, and checks each majority that forms.
func (s *stoppedCluster) checkWithOthers() error {
	history := slices.Clone(s.history)
	up := []*Node{s.damaged}
	for _, n := range s.healthy {
		s.restore[n]()
		n.Start()
		up = append(up, n)
		if err := s.checkMajority(up, &history); err != nil {
			return fmt.Errorf("after the start of %s: %w", n.Name, err)
		}
	}
	return nil
}

// checkMajority posts a message through the last node. It returns an error unless all nodes then have the history
// and the nickname's owner. Only the damaged node may stop, and a node that it leaves alone need not serve.
func (s *stoppedCluster) checkMajority(up []*Node, history *[]string) error {
	through := up[len(up)-1]
	var err error
	if happensWithin(time.Minute, func() bool { return through.IsServing() || len(runningNodes(up)) < 2 }) && through.IsServing() {
		err = errors.Join(postAsNewUser(through, "with"+through.Name, history), checkNickIsRefused(through))
	}
	for _, n := range up {
		var stale error
		happensWithin(time.Minute, func() bool {
			stale = checkState(n, *history)
			return stale == nil || !n.Running() || len(runningNodes(up)) < 2
		})
		switch {
		case !n.Running() && n != s.damaged:
			return fmt.Errorf("the healthy %s stops: %v", n.Name, n.Err)
		case n.Running():
			err = errors.Join(err, stale)
		}
	}
	if len(runningNodes(up)) < 2 {
		return nil
	}
	return err
}

// rejoinEmpty checks the way back after the damaged node has refused its file. The others serve, and it rejoins empty.
func (s *stoppedCluster) rejoinEmpty() {
	if s.damaged.TryStart() == nil {
		s.T.Fatal("n1 starts on the damaged file")
	}
	for _, n := range s.healthy {
		s.restore[n]()
		n.Start()
	}
	s.must(s.checkMajority(s.healthy, &s.history))
	s.must(s.healthy[0].Do(fsm.RemoveMember{Node: s.damaged.ID}))
	s.Replace(s.damaged)
	s.AwaitVoters(3)
	s.must(s.checkMajority(s.Nodes, &s.history))
}

// checkState returns an error unless the node serves with exactly the given history and alice's registration.
func checkState(n *Node, history []string) error {
	switch got, nick := n.lobbyMessages(), n.NickStatus(registeredNick); {
	case !n.IsServing():
		return fmt.Errorf("%s does not serve", n.Name)
	case !slices.Equal(got, history):
		return fmt.Errorf("%s has %q of %d acknowledged messages", n.Name, got, len(history))
	case nick.Owner != alice || !nick.Registered:
		return fmt.Errorf("%s has lost the registration, and the nickname's owner is %q", n.Name, nick.Owner)
	}
	return nil
}

func checkNickIsRefused(n *Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	a, err := n.Open(mallory, "", func() {}).Claim(ctx, Nick(registeredNick))
	if err == nil && a.Code == fsm.OK {
		return fmt.Errorf("%s gives the registered nickname to a second user", n.Name)
	}
	return err
}

// postAsNewUser posts a word as a user with that nickname, and appends the word to history once it is acknowledged.
func postAsNewUser(n *Node, word string, history *[]string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	seat := n.Open(id.Identity("SHA256:"+word), "", func() {})
	if err := refusalOrError(seat.Claim(ctx, Nick(word))); err != nil {
		return fmt.Errorf("%s admits no user: %w", n.Name, err)
	}
	var r commandResult
	select {
	case r = <-postAsync(seat, word):
	case <-ctx.Done():
		r.err = ctx.Err()
	}
	if err := refusalOrError(r.a, r.err); err != nil {
		return fmt.Errorf("%s accepts no message: %w", n.Name, err)
	}
	*history = append(*history, word)
	return nil
}

func refusalOrError(a fsm.Answer, err error) error {
	if err == nil && a.Code != fsm.OK {
		return fmt.Errorf("refused with code %d", a.Code)
	}
	return err
}

func runningNodes(nodes []*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return !n.Running() })
}

// happensWithin reports whether ok returns true within a duration of virtual time.
func happensWithin(limit time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); !ok(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}
