// Package resolver simulates DNS in a chaos run. Package stage writes a Zone to a file, and a node reads that file
// each time it dials a host name. No real DNS query is sent.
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
	Delay time.Duration     // delay before each answer
}

// Publish atomically writes the zone to the file at path.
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

// Resolve converts HOST:PORT to IP:PORT using the zone file at path. If the host is already an IP address, Resolve
// returns addr immediately.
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
