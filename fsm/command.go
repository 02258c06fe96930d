package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// Kind is a command's number in the log. Numbers are append-only and never reused.
type Kind byte

// Kinds of commands.
const (
	KindLeaderStart Kind = iota + 1
	KindTick
	KindFound
	KindRegister
	KindRenew
	KindExit
	KindAttach
	KindClaim
	KindRelease
	KindDetach
	KindPost
	KindJoin
	KindPart
	KindSetSetting
	KindAddOperator
	KindRemoveOperator
	KindMakeToken
	KindRevokeToken
	KindAddMember
	KindSetRole
	KindRemoveMember
	KindKick
	KindFreeName
	KindKeepName
	KindGiveUp
	KindReserveName
	KindSetKept
	KindSetOwn
	KindSetIgnored
	KindSetAway
	KindSetIdle
	KindOpenCode
	KindAddKey
	KindRemoveKey
	KindAmend
	KindReact
	KindSetTopic
	KindSetPrivate
	KindSetSlow
	KindInvite
	KindRoomOperator
	KindRoomKick
	KindRoomBan
	KindRoomUnban
	KindBan
	KindUnban
	KindAllow
	KindDisallow
	KindRenameName
	KindSetMotd
	KindRaiseLevel
	KindBeginAct
	KindEndAct
	KindAssignKey
	KindRevokeKey
	KindKeepDraft
	KindTakeDraft
	KindSetBot
	KindMarkBot
	KindCallBot
	KindRefuseName
	KindPermitName
	KindClear
	KindRoomClear
	KindSetRegistered
	KindForgetMember
	KindSetReadOnly
	KindSetSecret
	KindPermitNode
	KindAdmitMember
	KindLearnHostKey
	KindPartSafely
	KindSetNotify
	KindExpire
	KindRoomRetain
	KindRetain
	KindForgetPerson
	KindForgetSelf
	KindDeleteRoom
	KindDeleteMessage
	KindDisallowKey
	KindJoinTeam
	KindLeaveTeam
	kinds // the number of kinds plus one; keep it last
)

// Bounds, in bytes.
const (
	MaxCommand = 32 << 10
	MaxEntry   = 1 << 20
	maxRoom    = 64
	MaxNote    = maxShort // the note beside an operator's key, or one on the allowlist
	maxShort   = 128
)

// command is the table of commands. It returns an empty command of kind k, and the feature
// level from which on the log may hold it; nil if this version does not know k. It is a
// switch because the state machine has no variables, and the compiler makes a table of it.
func (k Kind) command() (blank Command, level uint64) {
	switch k {
	case KindLeaderStart:
		return LeaderStart{}, 1
	case KindTick:
		return Tick{}, 1
	case KindFound:
		return Found{}, 1
	case KindRegister:
		return Register{}, 1
	case KindRenew:
		return Renew{}, 1
	case KindExit:
		return Exit{}, 1
	case KindAttach:
		return Attach{}, 1
	case KindClaim:
		return Claim{}, 1
	case KindRelease:
		return Release{}, 1
	case KindDetach:
		return Detach{}, 1
	case KindPost:
		return Post{}, 1
	case KindJoin:
		return Join{}, 1
	case KindPart:
		return Part{}, 1
	case KindSetSetting:
		return SetSetting{}, 1
	case KindAddOperator:
		return AddOperator{}, 1
	case KindRemoveOperator:
		return RemoveOperator{}, 1
	case KindMakeToken:
		return MakeToken{}, 1
	case KindRevokeToken:
		return RevokeToken{}, 1
	case KindAddMember:
		return AddMember{}, 1
	case KindSetRole:
		return SetRole{}, 1
	case KindRemoveMember:
		return RemoveMember{}, 1
	case KindKick:
		return Kick{}, 1
	case KindFreeName:
		return FreeName{}, 1
	case KindKeepName:
		return KeepName{}, 1
	case KindGiveUp:
		return GiveUp{}, 1
	case KindReserveName:
		return ReserveName{}, 1
	case KindSetKept:
		return SetKept{}, 1
	case KindSetOwn:
		return SetOwn{}, 1
	case KindSetIgnored:
		return SetIgnored{}, 1
	case KindSetAway:
		return SetAway{}, 1
	case KindSetIdle:
		return SetIdle{}, 1
	case KindOpenCode:
		return OpenCode{}, 1
	case KindAddKey:
		return AddKey{}, 1
	case KindRemoveKey:
		return RemoveKey{}, 1
	case KindAmend:
		return Amend{}, 1
	case KindReact:
		return React{}, 1
	case KindSetTopic:
		return SetTopic{}, 1
	case KindSetPrivate:
		return SetPrivate{}, 1
	case KindSetSlow:
		return SetSlow{}, 1
	case KindInvite:
		return Invite{}, 1
	case KindRoomOperator:
		return RoomOperator{}, 1
	case KindRoomKick:
		return RoomKick{}, 1
	case KindRoomBan:
		return RoomBan{}, 1
	case KindRoomUnban:
		return RoomUnban{}, 1
	case KindBan:
		return Ban{}, 1
	case KindUnban:
		return Unban{}, 1
	case KindAllow:
		return Allow{}, 1
	case KindDisallow:
		return Disallow{}, 1
	case KindRenameName:
		return RenameName{}, 1
	case KindSetMotd:
		return SetMotd{}, 1
	case KindRaiseLevel:
		return RaiseLevel{}, 1
	case KindBeginAct:
		return BeginAct{}, 2
	case KindEndAct:
		return EndAct{}, 2
	case KindAssignKey:
		return AssignKey{}, 2
	case KindRevokeKey:
		return RevokeKey{}, 2
	case KindKeepDraft:
		return KeepDraft{}, 2
	case KindTakeDraft:
		return TakeDraft{}, 2
	case KindSetBot:
		return SetBot{}, 2
	case KindMarkBot:
		return MarkBot{}, 2
	case KindCallBot:
		return CallBot{}, 2
	case KindRefuseName:
		return RefuseName{}, 2
	case KindPermitName:
		return PermitName{}, 2
	case KindClear:
		return Clear{}, 2
	case KindRoomClear:
		return RoomClear{}, 2
	case KindSetRegistered:
		return SetRegistered{}, 2
	case KindForgetMember:
		return ForgetMember{}, 2
	case KindSetReadOnly:
		return SetReadOnly{}, 3
	case KindSetSecret:
		return SetSecret{}, 3
	case KindPermitNode:
		return PermitNode{}, 3
	case KindAdmitMember:
		return AdmitMember{}, 3
	case KindLearnHostKey:
		return LearnHostKey{}, 3
	case KindPartSafely:
		return PartSafely{}, 3
	case KindSetNotify:
		return SetNotify{}, 3
	case KindExpire:
		return Expire{}, 3
	case KindRoomRetain:
		return RoomRetain{}, 3
	case KindRetain:
		return Retain{}, 3
	case KindForgetPerson:
		return ForgetPerson{}, 3
	case KindForgetSelf:
		return ForgetSelf{}, 3
	case KindDeleteRoom:
		return DeleteRoom{}, 3
	case KindDeleteMessage:
		return DeleteMessage{}, 3
	case KindDisallowKey:
		return DisallowKey{}, 4
	case KindJoinTeam:
		return JoinTeam{}, 4
	case KindLeaveTeam:
		return LeaveTeam{}, 4
	}
	return nil, 0
}

// Command changes the state.
type Command interface {
	Kind() Kind
	// fields codes every field, with its bound, in the order in which they stand in the log.
	// It returns the command, with the fields that were read if x reads.
	fields(x *wire.Coder) Command
	run(*tx) Answer
}

// Level returns the feature level from which on the log may hold commands of kind k.
func (k Kind) Level() uint64 {
	_, level := k.command()
	return level
}

// Proposal is a command with its place in the stream of the node that proposes it. Number
// is zero for commands outside of streams: LeaderStart, Tick, Found, Register, Renew, Exit
// and RaiseLevel. They begin or end a stream, or may not wait behind one. RaiseLevel may
// reach a leader that does not know it and drops it, which would stop a stream.
type Proposal struct {
	From    id.Incarnation
	Number  uint64
	Command Command
}

// outside reports whether k is proposed without a stream.
func (k Kind) outside() bool { return (k >= KindLeaderStart && k <= KindExit) || k == KindRaiseLevel }

// Encode appends the canonical form of p to dst: kind, stream, length, payload.
func (p Proposal) Encode(dst []byte) []byte {
	e := wire.NewEncoder(dst)
	p.code(e.Coder(), p.Command.Kind())
	return e.Bytes()
}

// Readable reports whether replicas can decode c. Callers check it before they propose c,
// because a command in the log that cannot be decoded stops every replica, and again at
// each start.
func Readable(c Command) bool {
	var e wire.Encoder
	c.fields(e.Coder())
	d := wire.NewDecoder(e.Bytes())
	c.fields(d.Coder())
	return len(e.Bytes()) <= MaxCommand && d.Done() == nil
}

// UnknownKind is the error for a command that this version does not know. The replica must
// stop, because it cannot know what the command did to the others.
type UnknownKind Kind

func (k UnknownKind) Error() string {
	return "fsm: a command of kind " + id.Token(k).String() + ", which this version does not know: it was written by a newer moniker; run that here too"
}

// DecodeProposal reads one proposal from d. Faults are reported by d.Err.
func DecodeProposal(d *wire.Decoder) (p Proposal) {
	p.code(d.Coder(), 0)
	return p
}

// code codes a proposal whose command is of kind k.
func (p *Proposal) code(x *wire.Coder, k Kind) {
	wire.Byte(x, &k)
	wire.Fixed64(x, &p.From)
	wire.Uint(x, &p.Number)
	x.Blob(MaxCommand, func() {
		c := p.Command
		if x.Reading() {
			c, _ = k.command()
			if c == nil {
				x.Fail(UnknownKind(k))
				return
			}
		}
		p.Command = c.fields(x)
	})
	if x.Reading() && k.outside() != (p.Number == 0) {
		x.Fail(wire.ErrCanonical)
	}
}

// speaker codes the two fields that fence a command: the session that it comes from, and
// the token of that session's name.
func speaker(x *wire.Coder, s *id.Session, token *id.Token) {
	s.Code(x)
	wire.Uint(x, token)
}
