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
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/transport"
)

// enroller makes a node a member of a cluster, by bootstrapping or joining one.
type enroller struct {
	config     config.Config
	dir        *datadir.Directory
	prevRecord datadir.Record // the node record (node.json) saved by the previous start
	network    *boundNetwork
	secret     config.SharedSecret
	standby    *standbyNode
}

// enroll generates a key for a new node and makes the node a member of a new or existing cluster. For a node that is
// already a member, it only saves the node record (node.json). The node's certificate is written last and marks the
// enrollment as complete. Rerunning the same command line therefore resumes an interrupted enrollment.
func (e enroller) enroll(ctx context.Context, r datadir.Record) (datadir.Record, datadir.Keys, error) {
	f := e.dir
	if e.config.Init && !e.config.HasPeers() && config.IsNewNode(r) { // with --peers, discoverCluster checks for an existing cluster instead
		if err := checkNoExistingCluster(ctx, e.config, f, r, e.network, e.standby.out); err != nil {
			return r, datadir.Keys{}, err
		}
	}
	keys, err := f.Keys()
	if err != nil {
		return r, keys, err
	}
	// replace a key that was never used, because the disk may have been cloned from another node, which would have the
	// same key
	if keys.Node.IsZero() || (e.config.HasPeers() && r.Node == "" && config.IsNewNode(r) && keys.Cert == nil) {
		if r.Initialised {
			return r, keys, datadir.Damaged(f.Path("node.key"), "it is missing, and the cluster identifies "+r.Name+" by it")
		}
		if keys.Node, err = transport.NewNodeKey(rand.Reader); err != nil {
			return r, keys, err
		}
		if err := f.SetKeys(datadir.Keys{Node: keys.Node}); err != nil {
			return r, keys, err
		}
	}
	if r.Node != "" && r.Node != keys.Node.ID() {
		return r, keys, datadir.Damaged(f.Path("node.key"), "it belongs to another node")
	}
	r.Node = keys.Node.ID()
	if keys.Cert == nil || r.Cluster == "" {
		if r.Initialised {
			return r, keys, datadir.Damaged(f.Path("node.crt"), "it is missing, or "+datadir.RecordFile+" has no cluster id")
		}
		if r, keys, err = e.bootstrapOrJoin(ctx, r, keys); err != nil {
			return r, keys, err
		}
		// Write the node record before the keys, because the next start treats an existing certificate as proof that
		// enrollment finished.
		if err := errors.Join(f.SetRecord(r), f.SetKeys(keys)); err != nil {
			return r, keys, err
		}
	} else {
		r = e.resolveOwnAddress(ctx, r, keys.Node)
	}
	if err := keys.Credentials(r.Cluster).Validate(); err != nil {
		return r, keys, datadir.Damaged(f.Dir(), err.Error())
	}
	if keys.Host == nil {
		return r, keys, datadir.Damaged(f.Path(datadir.HostKeyFile), "it is missing")
	}
	return r, keys, f.SetRecord(r)
}

func (e enroller) bootstrapOrJoin(ctx context.Context, r datadir.Record, keys datadir.Keys) (datadir.Record, datadir.Keys, error) {
	switch c := e.config; {
	case c.HasPeers():
		return e.discoverCluster(ctx, r, keys)
	case c.Init:
		return e.bootstrapCluster(r, keys)
	case c.Join != "":
		return joinCluster(ctx, c, r, keys, e.network)
	}
	return r, keys, e.config.NotInClusterError(r)
}

// bootstrapCluster creates the ID and keys of a new cluster. It fails if the shared secret may be guessable.
func (e enroller) bootstrapCluster(r datadir.Record, keys datadir.Keys) (datadir.Record, datadir.Keys, error) {
	if e.secret.BootstrapErr != nil {
		return r, keys, e.secret.BootstrapErr
	}
	return datadir.GenerateClusterKeys(r, keys)
}

// joinCluster asks the nodes at c.Join, one after the other, to add this node to their cluster.
func joinCluster(ctx context.Context, c config.Config, r datadir.Record, keys datadir.Keys, network *boundNetwork) (datadir.Record, datadir.Keys, error) {
	if c.Token == nil {
		return r, keys, config.MissingTokenError()
	}
	token, err := c.Token()
	if err != nil {
		return r, keys, err
	}
	stop, answers := transport.AnswerReaches(network.listener(), keys.Node)
	defer stop()
	var failures []*cli.Error
	for _, addr := range c.JoinTargets(r) {
		j, err := cluster.Join(ctx, network, addr, token, keys.Node, newJoinRequest(r, answers))
		switch {
		case err == nil:
			return applyJoinResponse(addr, j, r, keys)
		case ctx.Err() != nil:
			return r, keys, explainJoinError(addr, err)
		}
		failures = append(failures, explainJoinError(addr, err))
	}
	return r, keys, combineJoinErrors(failures)
}

func newJoinRequest(r datadir.Record, answers bool) cluster.Applicant {
	return cluster.Applicant{Name: r.Name, Peer: config.PeerAddress(r), SSH: config.SSHAddress(r), Release: buildVersion(), Level: fsm.Newest, Answers: answers}
}

// applyJoinResponse copies the cluster ID, credentials and members that the node at addr sent into the record and
// keys.
func applyJoinResponse(addr string, j cluster.Joined, r datadir.Record, keys datadir.Keys) (_ datadir.Record, _ datadir.Keys, err error) {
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
	r.Cluster, r.Bootstrapped = j.Cluster, false
	return r, keys, nil
}

// combineJoinErrors merges the errors from all --join addresses into one error.
func combineJoinErrors(failures []*cli.Error) error {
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

func explainJoinError(addr string, err error) *cli.Error {
	var refused *transport.RefusedError
	switch {
	case errors.Is(err, transport.ErrTokenRefused), errors.Is(err, transport.ErrServerUnproven):
		return cli.Failf("It may be used, expired or of another cluster. To create a new one: moniker admin token create",
			"%s does not accept this join token.", addr)
	case errors.As(err, &refused):
		return cli.Failf("", "%s refused the join: %s.", addr, refused.Text)
	case errors.Is(err, context.Canceled):
		return cli.Failf("To continue, run the same command again.", "interrupted while joining.")
	case errors.Is(err, context.DeadlineExceeded):
		return cli.Failf("", "no answer from %s within 5 s.", addr)
	}
	return cli.Failf("Is it the --peer address of a running node?", "no answer from %s: %s.", addr, cli.Reason(err))
}
