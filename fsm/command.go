package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// Kind identifies the type of a command in the log. Existing values must not be renumbered or reused.
type Kind byte

// Kinds of commands.
const (
	KindLeaderStart Kind = iota + 1
	KindTick
	KindBootstrap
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
	KindFreeNick
	KindKeepNick
	KindReleaseUnusedNick
	KindReserveNick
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
	KindRenameNick
	KindSetMotd
	KindRaiseLevel
	KindBeginAuditEntry
	KindEndAuditEntry
	KindAssignKey
	KindRevokeKey
	KindKeepDraft
	KindTakeDraft
	KindSetBot
	KindMarkBot
	KindCallBot
	KindRefuseNick
	KindPermitNick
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
	KindForgetUser
	KindForgetSelf
	KindDeleteRoom
	KindDeleteMessage
	KindDisallowKey
	KindJoinTeam
	KindLeaveTeam
	KindSetDefaultRoom
	KindSetPush
	KindRetireKey
	KindDisownKey
	KindTap
	kindEnd // the number of kinds plus one; keep it last
)

// Size limits, in bytes.
const (
	MaxCommand     = 32 << 10
	MaxEntry       = 1 << 20
	maxRoom        = 64
	MaxNote        = maxShortString // the note attached to an operator's key or an allowlist entry
	maxShortString = 128
)

// commandSpecs lists every kind of command, with an empty command and the feature level that introduced it.
var commandSpecs = [...]struct {
	empty Command
	level uint64
}{
	KindLeaderStart:       {LeaderStart{}, 1},
	KindTick:              {Tick{}, 1},
	KindBootstrap:         {Bootstrap{}, 1},
	KindRegister:          {Register{}, 1},
	KindRenew:             {Renew{}, 1},
	KindExit:              {Exit{}, 1},
	KindAttach:            {Attach{}, 1},
	KindClaim:             {Claim{}, 1},
	KindRelease:           {Release{}, 1},
	KindDetach:            {Detach{}, 1},
	KindPost:              {Post{}, 1},
	KindJoin:              {Join{}, 1},
	KindPart:              {Part{}, 1},
	KindSetSetting:        {SetSetting{}, 1},
	KindAddOperator:       {AddOperator{}, 1},
	KindRemoveOperator:    {RemoveOperator{}, 1},
	KindMakeToken:         {MakeToken{}, 1},
	KindRevokeToken:       {RevokeToken{}, 1},
	KindAddMember:         {AddMember{}, 1},
	KindSetRole:           {SetRole{}, 1},
	KindRemoveMember:      {RemoveMember{}, 1},
	KindKick:              {Kick{}, 1},
	KindFreeNick:          {FreeNick{}, 1},
	KindKeepNick:          {KeepNick{}, 1},
	KindReleaseUnusedNick: {ReleaseUnusedNick{}, 1},
	KindReserveNick:       {ReserveNick{}, 1},
	KindSetKept:           {SetKept{}, 1},
	KindSetOwn:            {SetOwn{}, 1},
	KindSetIgnored:        {SetIgnored{}, 1},
	KindSetAway:           {SetAway{}, 1},
	KindSetIdle:           {SetIdle{}, 1},
	KindOpenCode:          {OpenCode{}, 1},
	KindAddKey:            {AddKey{}, 1},
	KindRemoveKey:         {RemoveKey{}, 1},
	KindAmend:             {Amend{}, 1},
	KindReact:             {React{}, 1},
	KindSetTopic:          {SetTopic{}, 1},
	KindSetPrivate:        {SetPrivate{}, 1},
	KindSetSlow:           {SetSlow{}, 1},
	KindInvite:            {Invite{}, 1},
	KindRoomOperator:      {RoomOperator{}, 1},
	KindRoomKick:          {RoomKick{}, 1},
	KindRoomBan:           {RoomBan{}, 1},
	KindRoomUnban:         {RoomUnban{}, 1},
	KindBan:               {Ban{}, 1},
	KindUnban:             {Unban{}, 1},
	KindAllow:             {Allow{}, 1},
	KindDisallow:          {Disallow{}, 1},
	KindRenameNick:        {RenameNick{}, 1},
	KindSetMotd:           {SetMotd{}, 1},
	KindRaiseLevel:        {RaiseLevel{}, 1},
	KindBeginAuditEntry:   {BeginAuditEntry{}, 2},
	KindEndAuditEntry:     {EndAuditEntry{}, 2},
	KindAssignKey:         {AssignKey{}, 2},
	KindRevokeKey:         {RevokeKey{}, 2},
	KindKeepDraft:         {KeepDraft{}, 2},
	KindTakeDraft:         {TakeDraft{}, 2},
	KindSetBot:            {SetBot{}, 2},
	KindMarkBot:           {MarkBot{}, 2},
	KindCallBot:           {CallBot{}, 2},
	KindRefuseNick:        {RefuseNick{}, 2},
	KindPermitNick:        {PermitNick{}, 2},
	KindClear:             {Clear{}, 2},
	KindRoomClear:         {RoomClear{}, 2},
	KindSetRegistered:     {SetRegistered{}, 2},
	KindForgetMember:      {ForgetMember{}, 2},
	KindSetReadOnly:       {SetReadOnly{}, 3},
	KindSetSecret:         {SetSecret{}, 3},
	KindPermitNode:        {PermitNode{}, 3},
	KindAdmitMember:       {AdmitMember{}, 3},
	KindLearnHostKey:      {LearnHostKey{}, 3},
	KindPartSafely:        {PartSafely{}, 3},
	KindSetNotify:         {SetNotify{}, 3},
	KindExpire:            {Expire{}, 3},
	KindRoomRetain:        {RoomRetain{}, 3},
	KindRetain:            {Retain{}, 3},
	KindForgetUser:        {ForgetUser{}, 3},
	KindForgetSelf:        {ForgetSelf{}, 3},
	KindDeleteRoom:        {DeleteRoom{}, 3},
	KindDeleteMessage:     {DeleteMessage{}, 3},
	KindDisallowKey:       {DisallowKey{}, 4},
	KindJoinTeam:          {JoinTeam{}, 4},
	KindLeaveTeam:         {LeaveTeam{}, 4},
	KindSetDefaultRoom:    {SetDefaultRoom{}, 5},
	KindSetPush:           {SetPush{}, 5},
	KindRetireKey:         {RetireKey{}, 6},
	KindDisownKey:         {DisownKey{}, 6},
	KindTap:               {Tap{}, 8},
}

// spec returns an empty command of kind k and its feature level, or nil if this version does not know k.
func (k Kind) spec() (empty Command, level uint64) {
	if int(k) >= len(commandSpecs) {
		return nil, 0
	}
	return commandSpecs[k].empty, commandSpecs[k].level
}

// Command is an operation in the log that changes the state.
type Command interface {
	Kind() Kind
	// serializeFields encodes or decodes every field in log order, with its size limit. It returns the command, which
	// holds the decoded values if x is decoding.
	serializeFields(x *wire.Coder) Command
	run(*tx) Answer
}

// Level returns the lowest feature level at which the log may contain commands of kind k.
func (k Kind) Level() uint64 {
	_, level := k.spec()
	return level
}

// Proposal is a command with its sequence number in the stream of the proposing node. Number is zero for commands
// that bypass streams: LeaderStart, Tick, Bootstrap, Register, Renew, Exit and RaiseLevel. These commands open or close
// a stream, or must not wait behind a stream's other commands. RaiseLevel bypasses streams because a leader on an older
// release may drop it as unknown, and the missing number would stall the stream.
type Proposal struct {
	From    id.Incarnation
	Number  uint64
	Command Command
}

// isUnsequenced reports whether commands of kind k are proposed outside a stream, without a sequence number.
func (k Kind) isUnsequenced() bool {
	return (k >= KindLeaderStart && k <= KindExit) || k == KindRaiseLevel
}

// Encode appends the canonical form of p to dst: kind, stream, length, payload.
func (p Proposal) Encode(dst []byte) []byte {
	e := wire.NewEncoder(dst)
	p.serialize(e.Coder(), p.Command.Kind())
	return e.Bytes()
}

// Readable reports whether replicas can decode c. Callers must check it before they propose c, because an undecodable
// command in the log stops every replica, even after a restart.
func Readable(c Command) bool {
	var e wire.Encoder
	c.serializeFields(e.Coder())
	d := wire.NewDecoder(e.Bytes())
	c.serializeFields(d.Coder())
	return len(e.Bytes()) <= MaxCommand && d.Done() == nil
}

// UnknownKind is the error for a command that this version does not know. The replica must stop, because it cannot
// reproduce the effect that the command had on other replicas.
type UnknownKind Kind

func (k UnknownKind) Error() string {
	return "fsm: a command of kind " + id.Token(k).String() + ", which this version does not know: it was written by a newer moniker; run that here too"
}

// DecodeProposal reads one proposal from d. Errors are reported by d.Err.
func DecodeProposal(d *wire.Decoder) (p Proposal) {
	p.serialize(d.Coder(), 0)
	return p
}

// serialize encodes or decodes a proposal. k is the kind of the command when encoding, and is ignored when decoding.
func (p *Proposal) serialize(x *wire.Coder, k Kind) {
	wire.Byte(x, &k)
	wire.Fixed64(x, &p.From)
	wire.Uint(x, &p.Number)
	x.Blob(MaxCommand, func() {
		c := p.Command
		if x.Reading() {
			c, _ = k.spec()
			if c == nil {
				x.Fail(UnknownKind(k))
				return
			}
		}
		p.Command = c.serializeFields(x)
	})
	if x.Reading() && k.isUnsequenced() != (p.Number == 0) {
		x.Fail(wire.ErrCanonical)
	}
}

// serializeSessionAndToken encodes or decodes the two fields that fence a command: the issuing session and the fencing
// token of that session's nickname.
func serializeSessionAndToken(x *wire.Coder, s *id.Session, token *id.Token) {
	s.Serialize(x)
	wire.Uint(x, token)
}
