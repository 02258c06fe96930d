// Package clientkind names the kinds of client. The kind follows from what a client requests before it logs in, and
// never changes. The server infers nothing from how the client behaves later.
package clientkind

// Kind is a kind of client. Its value appears in the log.
type Kind string

// The kinds of client.
const (
	Terminal  Kind = "terminal"  // a person's terminal, which is any pty with a size or with modes
	Resumable Kind = "resumable" // "moniker chat", a person's terminal that can resume on another node
	Script    Kind = "script"    // a pty with neither size nor modes, as `ssh -tt` with piped input requests it
	Pipe      Kind = "pipe"      // a session without a pty, as `ssh -T` requests it
	Command   Kind = "command"   // `ssh HOST COMMAND`, whose login and logout are not announced
	Bot       Kind = "bot"
	Bridge    Kind = "bridge" // a client of the bot protocol that acts for a person, such as "moniker irc"
)

// IsTerminal reports whether a person reads the output on a screen. All other clients get output that they can parse.
func (k Kind) IsTerminal() bool { return k == Terminal || k == Resumable }

// IsPerson reports whether a person reads the answer to a line before they repeat it.
func (k Kind) IsPerson() bool { return k.IsTerminal() || k == Bridge }

// HasPrompt reports whether the client edits its lines at a prompt.
func (k Kind) HasPrompt() bool { return k.IsTerminal() || k == Script }

// CanConfirm reports whether the client is asked before it destroys messages or exposes them to more users.
func (k Kind) CanConfirm() bool { return k.HasPrompt() || k == Bridge }

// UsesBotProtocol reports whether the client speaks moniker-json.
func (k Kind) UsesBotProtocol() bool { return k == Bot || k == Bridge }
