package chat

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/resume"
)

const (
	connectTimeout = 5 * time.Second // to open a connection
	authTimeout    = 5 * time.Second // to authenticate, without the time that the user takes
	version        = "SSH-2.0-moniker_chat"
)

// dialer connects to nodes.
type dialer struct {
	hosts map[string]*host // by what was typed
	known *hostKeys
	keys  *keyring

	mu     sync.Mutex
	banner string // what a node sent before it refused the login
}

// dial connects to a node and authenticates. The errors that would come again are RefusedErrors.
func (d *dialer) dial(ctx context.Context, typed string) (*ssh.Client, error) {
	h := d.hosts[typed]
	if h.proxied {
		return nil, &resume.RefusedError{Err: errors.New("~/.ssh/config reaches it through another program, which only ssh can do")}
	}
	nc, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", h.address())
	if err != nil {
		return nil, short(err)
	}
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	extend := func() { _ = nc.SetDeadline(time.Now().Add(authTimeout)) }
	wait := func() { _ = nc.SetDeadline(time.Time{}) } // for the user, as long as the node does
	extend()
	keys, done := d.keys.all(func() (io.ReadWriteCloser, error) { return dialAgent(h.agent) })
	defer done()
	var wrongKey, notSigned error
	var shown ssh.PublicKey // nil until the host key is accepted
	offer := &offer{keys: keys, signs: wait, signed: func(err error) {
		notSigned = err
		extend()
	}}
	conf := &ssh.ClientConfig{
		User: h.user, ClientVersion: version,
		HostKeyCallback: func(_ string, remote net.Addr, key ssh.PublicKey) error {
			wait()
			wrongKey = d.known.judge(h, remote, key)
			extend()
			if wrongKey == nil && shown == nil { // this is called for each later exchange of keys, too
				shown = key
			}
			return wrongKey
		},
		Auth: []ssh.AuthMethod{
			ssh.PublicKeysCallback(offer.signers),
			ssh.KeyboardInteractive(func(_, _ string, questions []string, _ []bool) ([]string, error) {
				return make([]string, len(questions)), nil // nodes ask nothing: see sshfront/keychoice.go
			}),
		},
		BannerCallback: func(text string) error {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.banner = strings.TrimSpace(text)
			return nil
		},
	}
	conn, chans, reqs, err := ssh.NewClientConn(nc, h.address(), conf)
	if err == nil && notSigned == nil { // else the user would be a guest
		d.keys.succeeded(offer)
		_ = nc.SetDeadline(time.Time{})
		go d.known.answer(h, conn, shown, reqs)
		none := make(chan *ssh.Request)
		close(none)
		return ssh.NewClient(conn, chans, none), nil
	}
	nc.Close()
	var broken net.Error
	switch {
	case wrongKey != nil:
		return nil, &resume.RefusedError{Err: wrongKey}
	case notSigned != nil:
		return nil, &resume.RefusedError{Err: notSigned}
	case errors.As(err, &broken) || errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || shown == nil:
		return nil, short(err)
	}
	return nil, &resume.RefusedError{Err: fmt.Errorf("none of your %d keys is let in as %s", len(keys), h.user)}
}

// short returns the reason in an error of the network, without the operation and the address.
func short(err error) error {
	var op *net.OpError
	var dns *net.DNSError
	var late net.Error
	switch {
	case errors.As(err, &dns):
		return errors.New("unknown host")
	case errors.As(err, &late) && late.Timeout():
		return errors.New("does not answer")
	case errors.As(err, &op):
		text := op.Err.Error()
		return errors.New(strings.TrimSpace(text[strings.LastIndex(text, ":")+1:]))
	case errors.Is(err, io.EOF):
		return errors.New("ended the connection")
	}
	return errors.New(strings.TrimPrefix(err.Error(), "ssh: handshake failed: "))
}
