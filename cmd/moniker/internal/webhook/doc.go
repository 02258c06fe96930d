// Package webhook takes Slack's incoming-webhook JSON at a secret path, and says it in a room as plain text. It only
// translates. The cluster decides who may write, and how fast.
//
// # What it guarantees
//
//   - The answer is 200 only after the cluster has accepted the post.
//   - The posts for a room are said in the order in which they came. Those that wait share a message.
//   - A queued post stays until the cluster accepts it or refuses it for good, also if its sender hangs up or gets 503.
//     Only a stop of the webhook can drop it.
//   - Each request is a new post, because nothing tells a retry from an alert that fires again. A retry can double a text.
//   - A post that the queue or the cluster refuses is logged, and the room is told the number of such posts.
//   - Only <!here>, <!channel> and <!everyone> alert a whole room.
//
// # Files
//
//	handler.go  HTTP: the path, the choice of a room, and the stop
//	status.go   the result of a post as a status and a reason
//	queue.go    the posts that wait for a room
//	speaker.go  takes messages from a queue to the cluster
//	body.go     the bounds on reading bodies
//	payload.go  the JSON in a body: forms, charsets and missing escapes
//	colour.go   a colour as a word
//	slack.go    Slack's JSON as text
//	split.go    a long text as a few messages
package webhook
