// Package ports reserves blocks of free ports for programs that a test starts. It avoids the ephemeral port range,
// because another test could be assigned such a port before the program listens. It also avoids ports reserved by
// other tests, even in other processes. A reservation is a UDP socket on the first port of the block, which stays
// open until the block is released or the process exits.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

const (
	BlockSize  = 5    // number of consecutive ports in a block
	PeerOffset = 5000 // distance from a block to its peer block, which holds the demo nodes' peer ports

	low, high = 10_000, 30_000 // below the ephemeral ranges, which start at 32,768 or 49,152
)

// numBlocks is the number of port blocks that can be reserved. Only half of the port range is available for blocks,
// because each block also reserves the ports that lie PeerOffset above it.
const numBlocks = (high - low) / 2 / BlockSize

// Free reserves a free block on 127.0.0.1 until the test ends, and returns its first port. The reservation covers
// BlockSize consecutive ports and the ports PeerOffset above them.
func Free(t testing.TB) int {
	t.Helper()
	base, release, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return base
}

// FreeAddr reserves a free port until the test ends, and returns its loopback address.
func FreeAddr(t testing.TB) string { return loopbackAddr(Free(t)) }

// Reserve reserves a free block and its peer block until release is called, and returns the block's first port.
func Reserve() (base int, release func(), err error) { return reserveFromIndex(rand.IntN(numBlocks)) }

// reserveFromIndex reserves the first free block, searching from startIndex and wrapping around.
func reserveFromIndex(startIndex int) (base int, release func(), err error) {
	for n := range numBlocks {
		base := blockBasePort((startIndex + n) % numBlocks)
		lock, err := net.ListenPacket("udp", loopbackAddr(base))
		if err != nil {
			continue
		}
		if isBlockFree(base) && isBlockFree(base+PeerOffset) {
			return base, func() { lock.Close() }, nil
		}
		lock.Close()
	}
	return 0, nil, fmt.Errorf("ports: none of %d blocks between %d and %d is free", numBlocks, low, high)
}

// blockBasePort returns the first port of block n.
func blockBasePort(n int) int {
	const span = PeerOffset / BlockSize
	return low + n/span*2*PeerOffset + n%span*BlockSize
}

// isBlockFree reports whether the BlockSize TCP ports starting at base are all unused.
func isBlockFree(base int) bool {
	for port := base; port < base+BlockSize; port++ {
		l, err := net.Listen("tcp", loopbackAddr(port))
		if err != nil {
			return false
		}
		l.Close()
	}
	return true
}

func loopbackAddr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
