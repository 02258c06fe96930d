package cli

import (
	"bufio"
	"context"
	"io"
	"strings"
)

const maxAnswerBytes = 4 << 10

// Ask writes a question to out and returns the line that the user enters, with surrounding whitespace trimmed. It
// returns "" if ctx ends first.
func Ask(ctx context.Context, in io.Reader, out io.Writer, question string) string {
	io.WriteString(out, question)
	answer := make(chan string, 1)
	go func() { // this goroutine may stay blocked on input until the process exits
		line, _ := bufio.NewReader(io.LimitReader(in, maxAnswerBytes)).ReadString('\n')
		answer <- line
	}()
	line := ""
	select {
	case line = <-answer:
	case <-ctx.Done():
	}
	if !strings.HasSuffix(line, "\n") {
		io.WriteString(out, "\n")
	}
	return strings.TrimSpace(line)
}
