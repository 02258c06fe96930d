package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"moniker/test/rig"
)

// measureEtcd measures claims on three members of etcd. A claim is a new lease, and a transaction
// that puts a key under it unless the key exists. The result is zero if etcd is not installed.
func measureEtcd(g *group, length time.Duration) (s speed, err error) {
	program, err := exec.LookPath("etcd")
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd is left out, because it is not installed (Debian: etcd-server)")
		return s, nil
	}
	var members []string
	for i := range 3 {
		members = append(members, nodeName(i)+"=http://"+g.peerAddr(i))
	}
	for i := range members {
		client, peer := "http://"+g.clientAddr(i), "http://"+g.peerAddr(i)
		cmd := exec.Command(program, "--name", nodeName(i), "--data-dir", g.folder(i), "--initial-cluster", strings.Join(members, ","),
			"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
		p, err := rig.Start(cmd)
		if err != nil {
			return s, err
		}
		defer p.Kill()
	}
	var h2 http.Protocols
	h2.SetUnencryptedHTTP2(true)
	e := &etcdClient{addr: g.clientAddr(0), http: http.Client{Transport: &http.Transport{Protocols: &h2}, Timeout: patience}}
	defer e.http.CloseIdleConnections()
	if err := retry(e.claim); err != nil {
		return s, err
	}
	if s.alone, err = alone(length/3, e.claim); err != nil {
		return s, err
	}
	s.rate, err = rate(length, e.claim)
	return s, err
}

// etcdClient makes two calls of etcd's gRPC interface (api/etcdserverpb/rpc.proto). etcd's own client
// would add dozens of modules to go.mod.
type etcdClient struct {
	addr string
	http http.Client
	made atomic.Uint64
}

func (e *etcdClient) claim() error {
	number := func(field protowire.Number, v uint64) []byte {
		return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), v)
	}
	nested := func(field protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), slices.Concat(parts...))
	}
	lease := e.made.Add(1)
	if err := e.call("Lease/LeaseGrant", number(1, 600), number(2, lease)); err != nil { // TTL, ID
		return err
	}
	key := fmt.Append(nil, "name", lease)
	isNew := nested(1, number(2, 1), nested(3, key), number(5, 0))                // compare: target CREATE, key, create_revision
	put := nested(2, nested(2, nested(1, key), nested(2, key), number(3, lease))) // success: request_put: key, value, lease
	return e.call("KV/Txn", isNew, put)
}

func (e *etcdClient) call(method string, fields ...[]byte) error {
	message := slices.Concat(fields...)
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	r, err := e.http.Post("http://"+e.addr+"/etcdserverpb."+method, "application/grpc", bytes.NewReader(frame))
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return err
	}
	if r.Trailer.Get("Grpc-Status") != "0" {
		return fmt.Errorf("etcd: %s: %s", method, cmp.Or(r.Trailer.Get("Grpc-Message"), r.Header.Get("Grpc-Message"), r.Status))
	}
	return nil
}
