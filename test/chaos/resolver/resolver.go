// Package resolver stands in for DNS in a chaos run. The stage writes a Zone to a file, and a node reads
// that file each time it dials a host name. No query leaves the node.
package resolver

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"time"
)

// Zone holds the name server's records and its delay.
type Zone struct {
	Hosts map[string]string // IP addresses by host name
	Delay time.Duration     // before each answer
}

// Publish replaces the zone in a file.
func (z Zone) Publish(path string) error {
	data, err := json.Marshal(z)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// Resolve turns HOST:PORT into IP:PORT by the zone in a file. An IP address needs no zone and has no delay.
func Resolve(ctx context.Context, path, addr string) (string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || net.ParseIP(host) != nil {
		return addr, err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	var z Zone
	if err := json.Unmarshal(data, &z); err != nil {
		return "", err
	}
	select {
	case <-time.After(z.Delay):
	case <-ctx.Done():
		return "", &net.DNSError{Name: host, Err: "i/o timeout", IsTimeout: true, UnwrapErr: ctx.Err()}
	}
	ip, ok := z.Hosts[host]
	if !ok {
		return "", &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	}
	return net.JoinHostPort(ip, port), nil
}
