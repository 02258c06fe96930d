// Package resume moves a terminal from node to node, so that it survives node failures. It contains the protocol and
// the client side, which `moniker chat` runs. The node side is in package session.
//
// # How a terminal moves
//
// The node does the line editing, as for any SSH client. In addition, it sends the client the terminal's State: the
// drafts, the current place, the last event shown and the queued lines. When the node dies, the client opens a
// session on another node with the last State it received, and resends everything typed since. The new node continues
// where the old one stopped.
//
// No output is duplicated or lost, because the client writes output to the terminal only once the matching State has
// arrived. No line is posted twice, because each line's idempotency key is derived from its end offset in the input,
// and the cluster remembers a user's recent keys. A state-changing command has no idempotency key. The node therefore
// notifies the client before it runs such a command. If the node then dies, the client reports that the command's
// outcome is unknown.
//
// No line takes effect after a later one. If the client leaves a node with an unanswered line, it sets State.Abandoned,
// and the next node ends the terminal's earlier sessions before it runs a line.
//
// # The protocol
//
// The client sends ReadyRequest to ask whether the node can serve a terminal. In a session channel, it sends its
// State in StateRequests and then sends ResumeRequest instead of "shell". Input goes to the node unchanged, except
// for inserted Pause bytes. The node sends frames: Output, then the changed fields of the State, and End when the
// session is over. A node refuses ResumeRequest if it has refused a chunk of the State or if Decode fails. If the
// State is too large, the client prints the unsent text and exits.
//
// An admitted client can request the addresses of all nodes with NodesRequest. It also gets the message of the day from
// a node that is not ready.
//
// The client passes unknown State fields back unchanged, so that later node releases can add fields.
package resume
