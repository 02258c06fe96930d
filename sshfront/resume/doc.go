// Package resume carries a terminal from node to node, so that it outlives them. It has the
// client's side, which `moniker chat` runs, and the protocol. Package session has the node's side.
//
// # How a terminal moves
//
// Lines are edited by the node, as with any SSH client. But the node also sends the client its
// State: the drafts, the place, the last event shown, the lines that wait. When the node dies, the
// client opens a session on another one with the State that it received last, and sends again what
// was typed since. The next node continues as if it had been there all the time.
//
// Nothing is shown twice and nothing is missing, because the client writes to the terminal only
// what comes with a State. Nothing is sent twice, because a line is known by how many bytes were
// typed before its end, and the cluster remembers the ids of a user's last lines. A command that
// changes something has no id. So it runs only once the client knows that it is about to. If the
// node dies then, the client reports that it is not known whether it was done.
//
// # The protocol
//
// The client asks with ReadyRequest whether the node can take a terminal. In a session channel, it
// sends its State with StateRequests and then ResumeRequest in place of "shell". What is typed goes
// to the node as it is, but for Pause. The node sends frames: Output, then the fields of the State that have
// changed, and End when the session is over. A node refuses ResumeRequest if it has refused a piece
// of the State, or if Decode does. The client ends with what was not sent if its State is too large.
//
// A client that is admitted can ask for the addresses of all nodes with NodesRequest. Nodes of 0.2.0
// refuse it.
//
// The client hands fields back that it does not know, so that nodes of later releases can add some.
package resume
