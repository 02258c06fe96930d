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
	"moniker/sshfront/nick"
	"moniker/test/rig"
)

// wideLimits returns the settings that let a state grow to millions of users.
func wideLimits() []fsm.SetSetting {
	return []fsm.SetSetting{
		{Name: setting.LimitAllNames, Value: 2_000_000},
		{Name: setting.LimitAllSessions, Value: 2_000_000},
		{Name: setting.LimitPeople, Value: 2_000_000},
		{Name: setting.LimitPeopleBytes, Value: 8 << 30},
	}
}

// crowdedState returns a state in which so many users are online, each with a key and a name of
// their own. The first ones are the users of a crowd, in rooms of roomSize. The rest is in the lobby.
func crowdedState(users, ofCrowd, roomSize int) (*fsm.State, error) {
	b := crowded(users, ofCrowd, roomSize)
	return b.state, b.err
}

// crowded returns a builder with that state.
func crowded(users, ofCrowd, roomSize int) *builder {
	b := &builder{state: fsm.New()}
	b.put(fsm.Proposal{Command: fsm.Found{Cluster: "c", Node: "SHA256:n1", Name: "n1", Peer: "p", SSH: "s", Level: fsm.Newest}})
	b.apply()
	b.put(fsm.Proposal{Command: fsm.Register{Node: "SHA256:n1", Incarnation: builderNode, Version: fsm.Newest}})
	for _, limit := range wideLimits() {
		b.do(limit)
	}
	for i := range ofCrowd {
		session, token := b.login(userName(i))
		b.join(session, token, fmt.Sprint("#r", i/roomSize))
		b.do(fsm.Part{Session: session, Token: token, Room: room.Lobby})
	}
	for i := ofCrowd; i < users; i++ {
		sum := sha256.Sum256(fmt.Append(nil, i))
		name := strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:6+i%6]) + strconv.Itoa(i)
		b.attach(id.Identity("SHA256:"+base64.RawStdEncoding.EncodeToString(sum[:])), lease.Nick{Display: name, Key: name, Skeletons: [2]string{name, name}})
	}
	b.apply()
	return b
}

const builderNode = id.Incarnation(0x1a2b3c4d5e6f7788)

// builder applies commands to a state, in full entries.
type builder struct {
	state  *fsm.State
	number uint64 // of the last command
	body   []byte // of the next entry
	count  int    // commands in body
	err    error  // the first one
}

// login gives a name to the user who has the key of that name.
func (b *builder) login(user string) (id.Session, id.Token) {
	name, err := nick.Parse(user)
	b.err = cmp.Or(b.err, err)
	session := b.attach(id.Identity(ssh.FingerprintSHA256(rig.Key(user).PublicKey())), lease.Nick(name))
	b.apply()
	return session, b.state.Lease().Name(name.Key).Token
}

func (b *builder) join(session id.Session, token id.Token, place string) {
	b.do(fsm.Join{Session: session, Token: token, Room: place, Skeletons: [2]string{place, place}})
}

func (b *builder) attach(who id.Identity, name lease.Nick) id.Session {
	session := id.Session{Incarnation: builderNode, Number: b.number + 1}
	b.do(fsm.Attach{Session: session, Identity: who, Nick: name})
	return session
}

func (b *builder) do(c fsm.Command) {
	b.number++
	b.put(fsm.Proposal{From: builderNode, Number: b.number, Command: c})
}

func (b *builder) put(p fsm.Proposal) {
	b.body = p.Encode(b.body)
	b.count++
	if b.count == fsm.MaxBatch {
		b.apply()
	}
}

// apply applies the commands that wait.
func (b *builder) apply() {
	if b.count == 0 {
		return
	}
	index := b.state.Applied() + 1
	stamp := fsm.Stamp{Term: 1, Now: id.Time(index), Wall: id.Wall(1_800_000_000_000_000 + int64(index)), Check: b.state.Check()}
	out, err := b.state.Apply(index, 1, fsm.EncodeEntry(nil, stamp, b.count, b.body))
	b.err = cmp.Or(b.err, err)
	for _, a := range out.Answers {
		b.err = cmp.Or(b.err, accepted(a, nil))
	}
	b.body, b.count = b.body[:0], 0
}
