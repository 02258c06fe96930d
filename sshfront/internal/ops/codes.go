package ops

import (
	"moniker/fsm"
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
func (a Actor) codesMayBeOpen() (open bool) {
	a.View(func(st *fsm.State) { open = st.Keys().Codes() > 0 })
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
