package record

import "moniker/fsm/id"

// Reader is a user who is a member of a room or may accept an invitation to it.
type Reader struct {
	Nick   string      `json:"nick"`  // the user's latest nickname, which may have expired
	Label  string      `json:"label"` // Nick, plus a prefix of the key if Nick could mean another user
	Owner  id.Identity `json:"owner"`
	Status string      `json:"status"` // one of the Reader constants
	Bot    bool        `json:"bot,omitempty"`
}

// The values of Reader.Status.
const (
	ReaderConnected = "connected"
	ReaderOffline   = "offline" // a member who can read at any time, and may be reading through an exec command
	ReaderInvited   = "invited" // the user can join, and then read the history
	ReaderLocked    = "locked"  // the user is locked out, and can read or join as soon as that ends
)
