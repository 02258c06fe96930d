package ops

import (
	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/keycode"
)

// OpenCode returns the code of /key add in text that can still be used, if there is one.
// Other users who read such a code could log in as the user who made it.
func (a Actor) OpenCode(text string) (keycode.Code, bool) {
	codes := keycode.In(text)
	if len(codes) == 0 {
		return "", false
	}
	var cluster string
	made := 0
	a.View(func(st *fsm.State) { cluster, made = st.Cluster(), st.Keys().Codes() })
	if made == 0 {
		return "", false // deriving a proof takes milliseconds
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

// codesMayBeOpen reports whether any user has a code of /key add, or the node cannot know.
func (a Actor) codesMayBeOpen() bool {
	open := fsm.Query(a.View, func(st *fsm.State) bool { return st.Keys().Codes() > 0 })
	return open || a.Stale
}

// CheckNoCode refuses a text or a name that would show other users an open code of /key add.
func (a Actor) CheckNoCode(text string) error {
	code, open := a.OpenCode(text)
	if !open {
		return nil
	}
	return refuse(fsm.BadValue, "That has a code of /key add in it. Everybody who reads the code could log in as you. To use it: /key %s", code)
}

// CheckMayUseCode refuses a key that the allowlist keeps out, because a code would put it on the list. The state machine
// accepts such a key, so that a node can add the key in a listed certificate.
func (a Actor) CheckMayUseCode() error {
	unlisted := false
	a.View(func(st *fsm.State) {
		_, valid := st.Keys().Who(a.Key)
		unlisted = st.UnlistedKey(a.Key) || (!valid && st.Settings().Get(setting.Allowlist) == 1) // also an operator's removed key
	})
	if unlisted {
		return a.refuseAs(fsm.NotAllowed)
	}
	return nil
}
