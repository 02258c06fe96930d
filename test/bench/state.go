package main

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/text/nick"
	"moniker/test/support/rig"
)

// openSettings returns the settings that admit any key, and let a state grow to millions of users.
func openSettings() []fsm.SetSetting {
	return []fsm.SetSetting{
		{Name: setting.Allowlist, Value: 0},
		{Name: setting.LimitAllNames, Value: 2_000_000},
		{Name: setting.LimitAllSessions, Value: 2_000_000},
		{Name: setting.LimitPeople, Value: 2_000_000},
		{Name: setting.LimitPeopleBytes, Value: 8 << 30},
	}
}

// populatedState returns a state with the given number of online users, each with a distinct key and nickname. The
// first poolUsers users have the keys that a clientPool logs in with, and are grouped into rooms with roomSize
// members each. The other users are in the lobby.
func populatedState(users, poolUsers, roomSize int) (*fsm.State, error) {
	b := newPopulatedBuilder(users, poolUsers, roomSize)
	return b.state, b.err
}

// newPopulatedBuilder returns a stateBuilder whose state has the given number of online users. See populatedState for
// how they are assigned to rooms.
func newPopulatedBuilder(users, poolUsers, roomSize int) *stateBuilder {
	b := &stateBuilder{state: fsm.New()}
	b.addProposal(fsm.Proposal{Command: fsm.Bootstrap{Cluster: "c", Node: "SHA256:n1", Name: "n1", Peer: "p", SSH: "s", Level: fsm.Newest}})
	b.flush()
	b.addProposal(fsm.Proposal{Command: fsm.Register{Node: "SHA256:n1", Incarnation: builderNode, Version: fsm.Newest}})
	for _, set := range openSettings() {
		b.addCommand(set)
	}
	for i := range poolUsers {
		session, token := b.login(userName(i))
		b.join(session, token, fmt.Sprint("#r", i/roomSize))
		b.addCommand(fsm.Part{Session: session, Token: token, Room: room.Lobby})
	}
	for i := poolUsers; i < users; i++ {
		sum := sha256.Sum256(fmt.Append(nil, i))
		name := strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:6+i%6]) + strconv.Itoa(i)
		b.attach(id.Identity("SHA256:"+base64.RawStdEncoding.EncodeToString(sum[:])), lease.Nick{Display: name, Key: name, Skeletons: [2]string{name, name}})
	}
	b.flush()
	return b
}

const builderNode = id.Incarnation(0x1a2b3c4d5e6f7788)

// stateBuilder builds a state by applying commands directly, batched into entries of up to fsm.MaxBatch commands.
type stateBuilder struct {
	state  *fsm.State
	number uint64 // sequence number of the last command
	body   []byte // encoded commands of the next entry
	count  int    // number of commands in body
	err    error  // first error
}

// login claims the given nickname for the identity whose test key is derived from that nickname.
func (b *stateBuilder) login(user string) (id.Session, id.Token) {
	name, err := nick.Parse(user)
	b.err = cmp.Or(b.err, err)
	session := b.attach(id.Identity(ssh.FingerprintSHA256(rig.Key(user).PublicKey())), lease.Nick(name))
	b.flush()
	return session, b.state.Lease().Nick(name.Key).Token
}

func (b *stateBuilder) join(session id.Session, token id.Token, place string) {
	b.addCommand(fsm.Join{Session: session, Token: token, Room: place, Skeletons: [2]string{place, place}})
}

func (b *stateBuilder) attach(who id.Identity, name lease.Nick) id.Session {
	session := id.Session{Incarnation: builderNode, Number: b.number + 1}
	b.addCommand(fsm.Attach{Session: session, Identity: who, Nick: name})
	return session
}

func (b *stateBuilder) addCommand(c fsm.Command) {
	b.number++
	b.addProposal(fsm.Proposal{From: builderNode, Number: b.number, Command: c})
}

func (b *stateBuilder) addProposal(p fsm.Proposal) {
	b.body = p.Encode(b.body)
	b.count++
	if b.count == fsm.MaxBatch {
		b.flush()
	}
}

// flush applies the pending commands as one log entry.
func (b *stateBuilder) flush() {
	if b.count == 0 {
		return
	}
	index := b.state.Applied() + 1
	stamp := fsm.Stamp{Term: 1, Now: id.Time(index), Wall: id.Wall(1_800_000_000_000_000 + int64(index)), Check: b.state.Check()}
	out, err := b.state.Apply(index, 1, fsm.EncodeEntry(nil, stamp, b.count, b.body))
	b.err = cmp.Or(b.err, err)
	for _, a := range out.Answers {
		b.err = cmp.Or(b.err, checkAccepted(a, nil))
	}
	b.body, b.count = b.body[:0], 0
}
