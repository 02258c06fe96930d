package tap

import (
	"bufio"
	"context"
	"encoding/json"
	"io"

	"golang.org/x/time/rate"
)

const (
	maxLineBytes = 4096 // the line of a ticket has about 300

	// A stream is read at up to 2 MB a second, and each line counts for more than its bytes. That admits about 4,000
	// tickets a second.
	bytesPerSecond = 2 << 20
	lineOverhead   = 256
)

// event is a line of ntfy's stream. See https://docs.ntfy.sh/subscribe/api/#json-message-format.
type event struct {
	Kind    string `json:"event"` // such as "open", "keepalive" or "message"
	Message string `json:"message"`
}

// readStream calls handle for each event, until the stream or ctx ends. It skips lines that are too long or not JSON.
// They must not end the subscription, because the next subscription would get them again.
func readStream(ctx context.Context, stream io.Reader, handle func(event)) error {
	pace := rate.NewLimiter(bytesPerSecond, bytesPerSecond)
	lines := bufio.NewReaderSize(stream, maxLineBytes)
	isInLongLine := false
	for {
		line, continues, err := lines.ReadLine()
		if err != nil {
			return err
		}
		if err := pace.WaitN(ctx, len(line)+lineOverhead); err != nil {
			return err
		}
		var e event
		if !isInLongLine && !continues && json.Unmarshal(line, &e) == nil {
			handle(e)
		}
		isInLongLine = continues
	}
}
