package ports

import (
	"net"
	"os"
	"os/exec"
	"strconv"
	"testing"
)

const childEnvVar = "PORTS_OF_A_CHILD"

func TestMain(m *testing.M) {
	if begin := os.Getenv(childEnvVar); begin != "" {
		n, _ := strconv.Atoi(begin)
		at, _, _ := reserveFromIndex(n)
		os.Stdout.WriteString(strconv.Itoa(at))
		return
	}
	os.Exit(m.Run())
}

func TestPortRangesDoNotOverlap(t *testing.T) {
	used := map[int]bool{}
	for n := range numBlocks {
		for i := range BlockSize {
			for _, port := range []int{blockBasePort(n) + i, blockBasePort(n) + PeerOffset + i} {
				if port < low || port >= high || used[port] {
					t.Fatalf("block %d has port %d", n, port)
				}
				used[port] = true
			}
		}
	}
}

func TestReservedPortsAreUnusedAndExclusive(t *testing.T) {
	const begin = numBlocks - 1
	at, release, err := reserveFromIndex(begin)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	for _, port := range []int{at, at + BlockSize - 1, at + PeerOffset, at + PeerOffset + BlockSize - 1} {
		l, err := net.Listen("tcp", loopbackAddr(port))
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
	again, release, err := reserveFromIndex(begin)
	if err != nil || again == at {
		t.Errorf("%d was taken twice: %v", again, err)
	}
	release()
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), childEnvVar+"="+strconv.Itoa(begin))
	out, err := c.Output()
	if got, _ := strconv.Atoi(string(out)); err != nil || got == 0 || got == at {
		t.Errorf("another process took %q after %d: %v", out, at, err)
	}
}

func TestReservationSkipsBlockThatHasAPortInUse(t *testing.T) {
	for _, above := range []int{0, PeerOffset} {
		begin := Free(t)
		n := 0
		for blockBasePort(n) != begin {
			n++
		}
		n = (n + 1) % numBlocks
		l, err := net.Listen("tcp", loopbackAddr(blockBasePort(n)+above+2))
		if err != nil {
			continue // Another process is already using the port.
		}
		got, release, err := reserveFromIndex(n)
		if err != nil || got == blockBasePort(n) {
			t.Errorf("block %d was given out although a port %d above is in use: %v", got, above+2, err)
		}
		release()
		l.Close()
	}
}
