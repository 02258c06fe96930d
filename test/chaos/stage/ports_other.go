//go:build !linux

package stage

import "net"

// reservePort finds a port on loopback that is free now. Only Linux can reserve it, so another program
// may take it before the node listens.
func reservePort() (addr string, free func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	return l.Addr().String(), func() {}, l.Close()
}
