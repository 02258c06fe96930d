package chat

import (
	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/keycode"
)

// FindPendingKeyCode searches text for a /key add code that is still valid. Anyone who reads such a code could log in
// as the user who created it.
func (a Actor) FindPendingKeyCode(text string) (keycode.Code, bool) {
	codes := keycode.In(text)
	if len(codes) == 0 {
		return "", false
	}
	var cluster string
	made := 0
	a.View(func(st *fsm.State) { cluster, made = st.Cluster(), st.Keys().Codes() })
	if made == 0 {
		return "", false // skip deriving proofs, which takes milliseconds each
	}
	for _, code := range codes {
		proof, open := code.Proof(cluster), false
		a.View(func(st *fsm.State) { _, open = st.Keys().Code(proof, st.Time()) })
		if open {
			return code, true
		}
	}
	return "", false
}

// mayHavePendingKeyCodes reports whether any user has a pending /key add code, or the node's state is too stale to
// know.
func (a Actor) mayHavePendingKeyCodes() bool {
	open := fsm.Query(a.View, func(st *fsm.State) bool { return st.Keys().Codes() > 0 })
	return open || a.Trouble != ""
}

// mayBeMistypedKeyCode reports whether a human may have entered text as a valid /key add code with a typo. Other users
// could guess the code from such a text.
func (a Actor) mayBeMistypedKeyCode(text string) bool {
	return a.Kind.CanConfirm() && keycode.Resembles(text) && a.mayHavePendingKeyCodes()
}

// ConfirmNickIsNotKeyCode asks for confirmation if a free nickname may be a mistyped /key add code.
func (a Actor) ConfirmNickIsNotKeyCode(n lease.Nick) error {
	question := "/nick " + n.Key
	if !a.needsConfirmation(question) || !a.mayBeMistypedKeyCode(n.Display) ||
		fsm.Query(a.View, func(st *fsm.State) bool { return st.Lease().Nick(n.Key).State != lease.Free }) {
		return nil
	}
	return confirmationError(question, "That looks like a mistyped code of /key add. If you want %s as your public nickname, enter it again.", n.Display)
}

// CheckNoKeyCodeLeak returns an error if a text or name would reveal a valid /key add code to other users.
func (a Actor) CheckNoKeyCodeLeak(text string) error {
	code, open := a.FindPendingKeyCode(text)
	if !open {
		return nil
	}
	return newRefusal(fsm.BadValue, "That has a code of /key add in it. Everybody who reads the code could log in as you. To use it: /key %s", code)
}

// CheckMayRedeemKeyCode returns an error if the actor's key is not on the allowlist, because redeeming a /key add
// code would put the key on the list. The state machine does not make this check, because a node must be able to add
// the key contained in an allowlisted certificate.
func (a Actor) CheckMayRedeemKeyCode() error {
	unlisted := false
	a.View(func(st *fsm.State) {
		_, valid := st.Keys().Who(a.Key)
		unlisted = st.UnlistedKey(a.Key) || (!valid && st.Settings().Get(setting.Allowlist) == 1) // also covers an operator's removed key
	})
	if unlisted {
		return a.refusalForCode(fsm.NotAllowed)
	}
	return nil
}
