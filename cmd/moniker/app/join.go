package app

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/nodekeys"
	"moniker/fsm"
	"moniker/transport"
)

// enrolment makes a node a member of a cluster.
type enrolment struct {
	config  config.Config
	folder  *folder.Folder
	was     folder.Record // of the last start
	network *boundNetwork
	secret  config.SharedSecret
	standby *standby
}

// enrol gives a new node its key and makes it a member of a new or an existing cluster. For
// a node that is a member already it only stores the record. If enrol is interrupted, the
// same command line continues, because the node's certificate is written last.
func (e enrolment) enrol(ctx context.Context, r folder.Record) (folder.Record, folder.Keys, error) {
	f := e.folder
	if e.config.Init && !e.config.HasPeers() && config.IsNew(r) { // with --peers, seek listens
		if err := checkNoClusterCalls(ctx, e.config, f, r, e.network, e.standby.out); err != nil {
			return r, folder.Keys{}, err
		}
	}
	keys, err := f.Keys()
	if err != nil {
		return r, keys, err
	}
	if keys.Node.IsZero() || (e.config.HasPeers() && r.Node == "" && config.IsNew(r) && keys.Cert == nil) { // machines may be clones of one that has waited
		if r.Initialised {
			return r, keys, folder.Damaged(f.Path("node.key"), "it is missing, and the cluster identifies "+r.Name+" by it")
		}
		if keys.Node, err = transport.NewNodeKey(rand.Reader); err != nil {
			return r, keys, err
		}
		if err := f.SetKeys(folder.Keys{Node: keys.Node}); err != nil {
			return r, keys, err
		}
	}
	if r.Node != "" && r.Node != keys.Node.ID() {
		return r, keys, folder.Damaged(f.Path("node.key"), "it belongs to another node")
	}
	r.Node = keys.Node.ID()
	if keys.Cert == nil || r.Cluster == "" {
		if r.Initialised {
			return r, keys, folder.Damaged(f.Path("node.crt"), "it is missing, or "+folder.RecordFile+" has no cluster id")
		}
		if r, keys, err = e.admit(ctx, r, keys); err != nil {
			return r, keys, err
		}
		// The record is written first, because a certificate means that everything else exists.
		if err := errors.Join(f.SetRecord(r), f.SetKeys(keys)); err != nil {
			return r, keys, err
		}
	} else {
		r = e.locate(ctx, r, keys.Node)
	}
	if err := keys.Credentials(r.Cluster).Validate(); err != nil {
		return r, keys, folder.Damaged(f.Dir(), err.Error())
	}
	if keys.Host == nil {
		return r, keys, folder.Damaged(f.Path(folder.HostKeyFile), "it is missing")
	}
	return r, keys, f.SetRecord(r)
}

func (e enrolment) admit(ctx context.Context, r folder.Record, keys folder.Keys) (folder.Record, folder.Keys, error) {
	switch c := e.config; {
	case c.HasPeers():
		return e.seek(ctx, r, keys)
	case c.Init:
		return e.found(r, keys)
	case c.Join != "":
		return join(ctx, c, r, keys, e.network)
	}
	return r, keys, e.config.NotInCluster(r)
}

// found makes a new cluster, unless its secret may be guessed.
func (e enrolment) found(r folder.Record, keys folder.Keys) (folder.Record, folder.Keys, error) {
	if e.secret.Flaw != nil {
		return r, keys, e.secret.Flaw
	}
	return nodekeys.NewCluster(r, keys)
}

// join asks the nodes at c.Join, one after the other, to add this node to their cluster.
func join(ctx context.Context, c config.Config, r folder.Record, keys folder.Keys, network *boundNetwork) (folder.Record, folder.Keys, error) {
	if c.Token == nil {
		return r, keys, config.NoToken()
	}
	token, err := c.Token()
	if err != nil {
		return r, keys, err
	}
	stop, answers := transport.AnswerReaches(network.listener(), keys.Node)
	defer stop()
	var failures []*cli.Error
	for _, addr := range c.OthersToJoin(r) {
		j, err := cluster.Join(ctx, network, addr, token, keys.Node, applicant(r, answers))
		switch {
		case err == nil:
			return joined(addr, j, r, keys)
		case ctx.Err() != nil:
			return r, keys, joinError(addr, err)
		}
		failures = append(failures, joinError(addr, err))
	}
	return r, keys, allFailed(failures)
}

func applicant(r folder.Record, answers bool) cluster.Applicant {
	return cluster.Applicant{Name: r.Name, Peer: config.PeerAddress(r), SSH: config.SSHAddress(r), Release: buildVersion(), Level: fsm.Newest, Answers: answers}
}

// joined adds what the node at addr has answered to the record and the keys.
func joined(addr string, j cluster.Joined, r folder.Record, keys folder.Keys) (_ folder.Record, _ folder.Keys, err error) {
	keys.CA = j.CA
	keys.Cert = j.Cert
	keys.HostPEM = j.Secrets
	keys.Members = j.Members
	if keys.Host, err = ssh.ParsePrivateKey(j.Secrets); err != nil {
		return r, keys, cli.Failf("", "%s sent an invalid SSH host key.", addr)
	}
	if len(j.Authority) > 0 {
		if keys.Authority, err = transport.ParseAuthority(j.Authority); err != nil {
			return r, keys, cli.Failf("", "%s sent an invalid CA key.", addr)
		}
	}
	r.Cluster, r.Founder = j.Cluster, false
	return r, keys, nil
}

// allFailed returns one error for the failures at all addresses of --join.
func allFailed(failures []*cli.Error) error {
	if len(failures) == 1 {
		return failures[0]
	}
	var lines, hints []string
	for _, f := range failures {
		lines = append(lines, f.What)
		if f.Do != "" && !slices.Contains(hints, f.Do) {
			hints = append(hints, f.Do)
		}
	}
	return cli.Failf(strings.Join(append(lines, hints...), "\n"), "the join failed at each address of --join.")
}

func joinError(addr string, err error) *cli.Error {
	var refused *transport.RefusedError
	switch {
	case errors.Is(err, transport.ErrTokenRefused), errors.Is(err, transport.ErrServerUnproven):
		return cli.Failf("It may be used, expired or of another cluster. To make a new one: moniker admin token create",
			"%s does not accept this token.", addr)
	case errors.As(err, &refused):
		return cli.Failf("", "%s refused the join: %s.", addr, refused.Text)
	case errors.Is(err, context.Canceled):
		return cli.Failf("The same command continues.", "interrupted while joining.")
	case errors.Is(err, context.DeadlineExceeded):
		return cli.Failf("", "no answer from %s within 5 s.", addr)
	}
	return cli.Failf("Is it the --peer address of a running node?", "no answer from %s: %s.", addr, cli.Reason(err))
}
