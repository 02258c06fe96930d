package sshfront

import (
	"io"
	"slices"
)

// maxPacketData is the most output in one SSH packet. The SSH library keeps two buffers of the size of a connection's
// largest packet until the connection closes. With a packet's header, padding and MAC, each of them fits into 2 KiB.
const maxPacketData = 2000

// stdout returns the writer for the channel's output.
func (h *channel) stdout() io.Writer { return packetWriter{h.ssh} }

// stderr returns the writer for error messages. With a PTY this is stdout, because a terminal has only one stream.
func (h *channel) stderr() io.Writer {
	if h.term.PTY {
		return h.stdout()
	}
	return packetWriter{h.ssh.Stderr()}
}

// packetWriter writes to a stream of an SSH channel in packets of at most maxPacketData bytes.
type packetWriter struct{ stream io.Writer }

func (w packetWriter) Write(b []byte) (written int, err error) {
	for data := range slices.Chunk(b, maxPacketData) {
		n, err := w.stream.Write(data)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
