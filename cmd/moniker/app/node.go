package app

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/diskspace"
	"moniker/cmd/moniker/internal/lineage"
	"moniker/cmd/moniker/internal/monitor"
	"moniker/cmd/moniker/internal/nodekeys"
	"moniker/cmd/moniker/internal/recovery"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/transport"
)

// newNode opens the store and creates the node. It records in the folder and in p that the
// store exists, so that a later start fails if the store is gone.
func newNode(p *parts) (*cluster.Node, error) {
	disk, err := store.Open(p.folder.Dir(), p.record.Cluster+"/"+p.record.Node, !p.record.Initialised, p.log.Named("snapshots"))
	if err != nil {
		return nil, err
	}
	disk.Appended = p.metrics.Durations("moniker_fsync_seconds", "how long it took to write entries to the log, with fsync")
	host := nodekeys.HostKeysOf(p.keys)
	if err := p.hostKeys.Set(host); err != nil {
		return nil, errors.Join(err, disk.Close())
	}
	messages, err := recovery.OpenArchive(p.folder, p.record, p.log.Named("archive"))
	if err != nil {
		return nil, errors.Join(err, disk.Close())
	}
	messages.Free = func(dir string) int64 { return diskspace.Measure(dir).ForArchive() }
	dir := p.folder.Dir()
	n, err := cluster.New(cluster.Config{
		Name: p.record.Name, Cluster: p.record.Cluster, Self: id.Node(p.record.Node),
		Peer: config.PeerAddress(p.record), SSH: config.SSHAddress(p.record), Found: p.record.Founder, Hints: p.hints,
		Shared: cluster.Shared{Peers: config.PeersOf(p.record), Secret: p.secret},
		Port: func(removed, stranger func(string) bool) (*transport.Port, error) {
			return transport.NewPort(transport.Config{
				Network: p.network, Addr: p.record.Peer, Credentials: p.keys.Credentials(p.record.Cluster),
				Denied: removed, Stranger: stranger,
			})
		},
		Authority: p.keys.Authority, HostKeys: host, Members: p.keys.Members, KeepHostKeys: p.keepHostKeys, KeepCA: p.folder.SetCA,
		Store: disk, Archive: messages, Release: buildVersion(), Clock: p.clock, Random: random, Logger: p.log,
		Space:     func() store.Space { return diskspace.OfNode(dir, diskspace.Measure) },
		Committed: p.metrics.Durations("moniker_commit_seconds", "how long it took until a command of this node was committed and applied here"),
	})
	if err != nil {
		disk.Close()
		messages.Close()
		return nil, err
	}
	monitor.AddNodeMetrics(p.metrics, n, dir, p.record.Cluster, buildVersion())
	if !p.record.Initialised {
		p.record.Initialised = true
		if err := p.folder.SetRecord(p.record); err != nil {
			return nil, closeNode(n, err)
		}
	}
	return n, nil
}

const levelEvery = time.Second

// recordLevel writes the cluster's feature level into the record of the folder when it has
// changed, until ctx ends. A release that does not know the level then refuses the folder.
func recordLevel(ctx context.Context, node admin.Node, p parts) {
	look := time.NewTicker(levelEvery)
	defer look.Stop()
	for ended := false; !ended; {
		select {
		case <-look.C:
		case <-ctx.Done():
			ended = true // after a last look
		}
		level := fsm.QueryLevel(node.View)
		if level <= max(1, p.record.Level) {
			continue
		}
		p.record.Level = level
		if err := p.folder.SetRecord(p.record); err != nil {
			p.log.Error("cannot write the feature level to "+folder.RecordFile, "error", err)
		}
	}
}

func random() uint64 {
	var b [8]byte
	rand.Read(b[:])
	return binary.BigEndian.Uint64(b[:])
}

// rememberAncestors records whose backups can fill the archive, once the node has the cluster's state.
func rememberAncestors(ctx context.Context, node *cluster.Node, p parts) {
	if !await(ctx, node.Ready()) {
		return
	}
	if err := lineage.Remember(p.folder, node.View); err != nil {
		p.log.Warn("cannot record from which clusters this one was restored", "error", err)
	}
}

// keepHostKeys stores new host keys, uses them and logs that.
func (p parts) keepHostKeys(host cluster.HostKeys) error {
	if err := p.folder.SetKeys(folder.Keys{HostPEM: host.Now, NextPEM: host.Next, Version: host.Version}); err != nil {
		return err
	}
	if err := p.hostKeys.Set(host); err != nil {
		return err
	}
	var prints []any
	for i, key := range p.hostKeys.Get() {
		prints = append(prints, [...]string{"shown", "next"}[i], ssh.FingerprintSHA256(key.PublicKey()))
	}
	p.log.Info("the SSH host keys have changed", prints...)
	return nil
}
