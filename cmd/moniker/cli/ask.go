package cli

import (
	"bufio"
	"context"
	"io"
	"strings"
)

const maxAnswer = 4 << 10 // bytes

// Ask writes a question to out, and returns the next line of in without the blanks around it. The
// answer is empty if ctx ends first.
func Ask(ctx context.Context, in io.Reader, out io.Writer, question string) string {
	io.WriteString(out, question)
	answer := make(chan string, 1)
	go func() { // it may wait for a key until the process ends
		line, _ := bufio.NewReader(io.LimitReader(in, maxAnswer)).ReadString('\n')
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
