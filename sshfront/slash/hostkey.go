package slash

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// HostKey is the public half of an SSH host key.
type HostKey struct {
	Type, Base64 string // in known_hosts format
	Print        id.Fingerprint
}

// HostKeys holds the SSH host key that a connection uses, and the key that is planned to replace it.
type HostKeys struct {
	Shown  HostKey // key that the client accepted
	New    HostKey // key that will replace the current key; zero if no rotation is planned
	Missed bool    // the client has not learned the new key and will not learn it on this connection
}

func hostKeyCommand() Command {
	return Command{
		Name: "hostkey", Usage: "[done]", Reads: hasNoArgs,
		Help: "show the host key by which your SSH client recognises this chat, and how to add the new one while operators change it. " +
			"done: you have added it, and need no reminder",
		Run:      runHostKey,
		Complete: func(_ Call, _, word string) []string { return filterByPrefix([]string{"done"}, word) },
	}
}

func runHostKey(c Call) Outcome {
	k, done := c.HostKeys, strings.EqualFold(c.Args, "done")
	switch {
	case c.Args != "" && !done:
		return refuseWithUsage(c)
	case k.New == HostKey{}:
		return c.answerf("No change of the host key is planned. It is\n    %s", k.Shown.Print)
	case done && c.Who.Guest():
		return c.refusef("You are a guest, so the chat cannot remember that. With a key it could: %s", texts.MakeKey)
	case done:
		learn := fsm.LearnHostKey{Key: c.Key, HostKey: k.New.Print}
		return Outcome{
			Command: func(id.Session, id.Token) fsm.Command { return learn },
			Note: func() string {
				return c.Lang.Text("You get no more reminders with this key. Add the host key on your other machines, too, " +
					"and again if you begin to use another name or port of the chat.")
			},
		}
	}
	last := c.Lang.Text("Then type /hostkey done.")
	switch r := c.hostKeyRecord(); {
	case r.knownOnThisNode:
		last = c.Lang.Text("A client with your key has learned it already.")
	case !r.recordable:
		last = keyMayBeKnownHint.In(c.Lang)
	}
	return answer(c.Lang.Text("The host key of this chat changes from the first of these to the second:\n    %s\n    %s", k.Shown.Print, k.New.Print) +
		"\n" + k.addKeyInstructions(c.Lang) + c.Lang.Text("It copies each line that has the old key, puts the new key into the copy, and prints that. "+
		"If it fails or prints nothing, name the file that has the old key: your UserKnownHostsFile, or /etc/ssh/ssh_known_hosts. "+
		"If the file is a symbolic link, name its target, because sed replaces the link. "+
		"Without sed, do the same in an editor. "+
		"A client without such a file, like PuTTY, warns after the change: accept only the second fingerprint.") + "\n" + last)
}

var keyMayBeKnownHint = lang.New("It does no harm if you have the key already, which the chat cannot remember.")

// HostKeyNotice returns a notice about the planned host key rotation if the user's SSH client may lack the new key.
// Otherwise it returns "".
func HostKeyNotice(c Call) string {
	if !c.HostKeys.Missed {
		return ""
	}
	first, last := c.Lang.Text("The host key of this chat changes, and your SSH client has not asked for the new one."), c.Lang.Text("Then type /hostkey done.")
	switch r := c.hostKeyRecord(); {
	case r.knownOnThisNode:
		return ""
	case r.knownOnAnyNode:
		first = c.Lang.Text("The host key of this chat changes, and your SSH client has learned the new one at another node. " +
			"If you reach all nodes by one name and port, just type /hostkey done. If not, it may lack the key for this node.")
	case !r.recordable:
		last = keyMayBeKnownHint.In(c.Lang)
	}
	return first + "\n" + c.HostKeys.addKeyInstructions(c.Lang) + c.Lang.Text("%s If sed fails or prints nothing, see /hostkey.", last)
}

// hostKeyRecord says whether, according to the cluster's state, a user's SSH client has learned the new host key.
type hostKeyRecord struct {
	recordable      bool // the cluster can keep a record for this user
	knownOnAnyNode  bool // the client has learned the key
	knownOnThisNode bool // the client has learned the key for this node
}

func (c Call) hostKeyRecord() (r hostKeyRecord) {
	c.View(func(st *fsm.State) {
		r.knownOnAnyNode, r.knownOnThisNode = st.KnowsHostKey(c.Key, c.HostKeys.New.Print), st.KnowsHostKeyAt(c.Key, c.HostKeys.New.Print, c.Node)
		r.recordable = !c.Who.Guest()
	})
	return r
}

// addKeyInstructions returns instructions with a shell command that adds the new host key to known_hosts. The command
// finds the relevant lines by the old key. It cannot use host names, because the node does not know which names the
// user connects to, and known_hosts may store them hashed.
func (k HostKeys) addKeyInstructions(l lang.Lang) string {
	old, next := k.Shown.Base64, k.New.Base64
	if k.Shown.Type != k.New.Type {
		old, next = k.Shown.Type+" "+old, k.New.Type+" "+next
	}
	return l.Text("Without it, ssh refuses to connect after the change. To add it, run this in a shell on your own machine:") + "\n" +
		`    sed -i.bak -e '\|` + old + `|p' -e 's||` + next + "|w /dev/stdout' ~/.ssh/known_hosts\n"
}
