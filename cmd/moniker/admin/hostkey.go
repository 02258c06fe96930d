package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// hostKeysJSON describes the SSH host keys.
type hostKeysJSON struct {
	Current    string     `json:"fingerprint"`
	Next       nullString `json:"next_fingerprint"` // fingerprint of the next host key; null if there is none
	KnownHosts []string   `json:"known_hosts"`      // one known_hosts line for each combination of host key and node address

	// RecentUsers is the number of recently active users. RecentUsers and PendingUsers are set only during a host key
	// rotation and in the output of --finish.
	RecentUsers  *int `json:"recent_users"`
	PendingUsers *int `json:"pending_users"` // number of recent users whose clients have not learned the new host key

	// LockedOut lists the login keys whose clients have not learned the new host key. It is set only in the output of
	// --finish, because `hostkey pending` can no longer list those keys after the rotation.
	LockedOut []outdatedClientJSON `json:"locked_out,omitempty"`
}

func (c *call) hostKeyCommand() *cobra.Command {
	group := cli.Group("hostkey", "show or rotate the cluster's SSH host key",
		queryCommand("show", "show the key and the next one, with lines for known_hosts", c.runHostKeyShow),
		queryCommand("pending", "list the recent users who have not learned the next key", c.runHostKeyPending),
		c.hostKeyRotateCommand())
	group.Long = "Show or rotate the SSH host key, by which clients recognise the cluster. The key\n" +
		"changes in two steps, because clients refuse a key that they do not know.\n\n" + hostKeyUpdateHelp
	return group
}

const hostKeyUpdateHelp = `If UpdateHostKeys is on, moniker chat learns the new key by itself. OpenSSH does
so at a login, but only if it knows the cluster under one name and port. Other
users at a terminal are shown a command that adds it. Scripts and bots are shown
nothing.`

// runHostKeyShow prints the current and next host keys. It works without a quorum.
func (c *call) runHostKeyShow(cmd *cobra.Command, _ []string) error {
	public, err := c.readHostKeys(cmd.Context())
	if err != nil {
		return err
	}
	keys := public.describe(c.advertisedNodes())
	advice := ""
	if keys.Next != "" {
		l := measureHostKeyAdoption(c.node, id.Fingerprint(keys.Next))
		keys.setCounts(l)
		advice = "\n" + l.summaryWithHint()
	}
	if c.json {
		return c.showJSON(keys)
	}
	type row struct{ label, fingerprint string }
	rows := []row{{"now", keys.Current}}
	if keys.Next != "" {
		rows = append(rows, row{"next", string(keys.Next)})
	}
	t := newTable(rows, []column[row]{
		{title: "HOST KEY", cell: func(r row) string { return r.label }},
		{title: "FINGERPRINT", cell: func(r row) string { return r.fingerprint }},
	})
	fmt.Fprintf(c.Stdout, "%s\nLines for known_hosts:\n%s\n%s", t.Text(c.Width, c.Color), strings.Join(keys.KnownHosts, "\n"), advice)
	fmt.Fprintln(c.Stderr, "A colleague's card needs other lines. To print them: moniker admin card")
	return nil
}

// readHostKeys returns the host keys for an operator. Without a quorum it reports the age of this node's state.
func (c *call) readHostKeys(ctx context.Context) (publicHostKeys, error) {
	if err := c.authorize(); err != nil {
		return nil, err
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	if c.stale || c.node.Read(timeoutCtx) != nil {
		c.printStateAge()
	}
	return parseHostKeys(c.cluster.HostKeys())
}

func (c *call) runHostKeyPending(cmd *cobra.Command, _ []string) error {
	if err := c.readState(cmd.Context(), func(*fsm.State) {}); err != nil {
		return err
	}
	keys, err := c.describeHostKeys(c.cluster.HostKeys())
	if err != nil {
		return err
	}
	l := hostKeyAdoption{pending: []outdatedClientJSON{}}
	if keys.Next == "" {
		fmt.Fprintln(c.Stderr, "There is no next host key.")
	} else {
		l = measureHostKeyAdoption(c.node, id.Fingerprint(keys.Next))
	}
	return c.showList(l.pending, l.columns())
}

// describeHostKeys returns the fingerprints and known_hosts lines of the keys. It leaves the user counts unset.
func (c *call) describeHostKeys(keys cluster.HostKeys) (hostKeysJSON, error) {
	public, err := parseHostKeys(keys)
	return public.describe(c.advertisedNodes()), err
}

// advertisedNode is a member's name and the HOST:PORT at which users reach it.
type advertisedNode struct{ name, address string }

// advertisedNodes returns the members that have an SSH address, sorted by name.
func (c *call) advertisedNodes() (nodes []advertisedNode) {
	c.node.View(func(s *fsm.State) {
		for _, m := range s.Members().Members() {
			if m.Role != member.Removed && m.SSH != "" {
				nodes = append(nodes, advertisedNode{m.Name, m.SSH})
			}
		}
	})
	slices.SortFunc(nodes, func(a, b advertisedNode) int { return cmp.Compare(a.name, b.name) })
	return nodes
}

// publicHostKeys holds the current host key, followed by the next one during a rotation.
type publicHostKeys []ssh.PublicKey

func parseHostKeys(keys cluster.HostKeys) (public publicHostKeys, _ error) {
	for _, pem := range [][]byte{keys.Now, keys.Next} {
		if len(pem) == 0 {
			break
		}
		signer, err := ssh.ParsePrivateKey(pem)
		if err != nil {
			return nil, cli.Failf("", "the SSH host key cannot be read: %s.", err)
		}
		public = append(public, signer.PublicKey())
	}
	return public, nil
}

func (keys publicHostKeys) fingerprints() (current string, next nullString) {
	if len(keys) > 0 {
		current = ssh.FingerprintSHA256(keys[0])
	}
	if len(keys) > 1 {
		next = nullString(ssh.FingerprintSHA256(keys[1]))
	}
	return current, next
}

// knownHostsLines returns a line for each combination of key and name.
func (keys publicHostKeys) knownHostsLines(names ...string) []string {
	lines := []string{}
	for _, key := range keys {
		for _, name := range names {
			lines = append(lines, name+" "+strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))))
		}
	}
	return lines
}

// describe returns the fingerprints, and the known_hosts lines for clients that use no alias.
func (keys publicHostKeys) describe(nodes []advertisedNode) hostKeysJSON {
	var names []string
	for _, n := range nodes {
		names = append(names, knownhosts.Normalize(strings.ToLower(n.address)))
	}
	slices.Sort(names)
	out := hostKeysJSON{KnownHosts: keys.knownHostsLines(slices.Compact(names)...)}
	out.Current, out.Next = keys.fingerprints()
	return out
}

func (k *hostKeysJSON) setCounts(l hostKeyAdoption) {
	k.RecentUsers, k.PendingUsers = &l.recentUsers, &l.pendingUsers
}

// hostKeyRotateCommand returns the `hostkey rotate` command. The new key is first announced to clients and only later
// activated, because a client refuses to connect to a host whose key it does not know.
func (c *call) hostKeyRotateCommand() *cobra.Command {
	finish := false
	cmd := cli.Command("rotate", "create a new host key, or switch to it with --finish", func(cmd *cobra.Command, _ []string) error {
		ctx := cmd.Context()
		if err := c.beginAuditedChange(ctx); err != nil {
			return err
		}
		if err := c.fetchHostKeys(ctx); err != nil {
			return err
		}
		keys := c.cluster.HostKeys()
		switch {
		case finish && len(keys.Next) == 0:
			return cli.Failf("To create one: moniker admin hostkey rotate", "there is no new host key yet.")
		case finish:
			if err := c.confirmFinishRotation(ctx, keys); err != nil {
				return err
			}
			keys.Now, keys.Next = keys.Next, nil
		case len(keys.Next) > 0:
			return cli.Failf("To use it from now on: moniker admin hostkey rotate --finish", "there is a new host key already, which is offered to clients.")
		default:
			var err error
			if keys.Next, _, err = datadir.NewHostKey(); err != nil {
				return c.hostKeysError("create", err)
			}
		}
		return c.setHostKeys(ctx, keys, finish)
	})
	cmd.Long = "Create a new SSH host key, and offer it to clients. The nodes use the old key\n" +
		"until you repeat the command with --finish."
	cmd.Flags().BoolVar(&finish, "finish", false, "switch to the new key, and discard the old key")
	return c.withYesFlag(cmd)
}

// confirmFinishRotation asks for confirmation at a terminal if some recent users may not have learned the next host
// key.
func (c *call) confirmFinishRotation(ctx context.Context, keys cluster.HostKeys) error {
	described, err := c.describeHostKeys(keys)
	if err != nil {
		return err
	}
	l := measureHostKeyAdoption(c.node, id.Fingerprint(described.Next))
	if l.pendingUsers == 0 {
		return nil
	}
	return c.confirmIfTerminal(ctx, cli.Failf(lockedOutWarning+" "+pendingListHint, "%s", l.summary()), "Use the new key anyway?", func() error {
		if err := c.fetchHostKeys(ctx); err != nil {
			return err
		}
		if !bytes.Equal(c.cluster.HostKeys().Next, keys.Next) {
			return cli.Failf("Nothing was changed. See: moniker admin hostkey show", "another operator has changed the host keys meanwhile.")
		}
		return nil
	})
}

// fetchHostKeys brings this node's host keys up to date. A node that was partitioned may still have a retired key.
// Without the update, a rotation or a backup on that node could put the retired key back into use.
func (c *call) fetchHostKeys(ctx context.Context) error {
	if c.config.FetchHostKeys == nil {
		return nil
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := c.config.FetchHostKeys(timeoutCtx)
	if errors.Is(err, cluster.ErrNoLeader) {
		return c.noLeaderError(ctx, statusHint)
	}
	if err != nil {
		return c.hostKeysError("fetch", err)
	}
	return nil
}

func (c *call) hostKeysError(verb string, cause error) error {
	return cli.Failf("Try again, or use another node.", "%s cannot %s the SSH host keys: %s.", c.config.Self, verb, cause)
}

func (c *call) setHostKeys(ctx context.Context, keys cluster.HostKeys, finish bool) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	missing, err := c.cluster.SetHostKeys(timeoutCtx, keys)
	if err != nil {
		return c.hostKeysError("store", err)
	}
	if len(missing) > 0 {
		fmt.Fprintf(c.Stderr, "Not reached: %s. They get the keys when they are back.\n", strings.Join(missing, ", "))
	}
	now, err := c.describeHostKeys(keys)
	if err != nil {
		return err
	}
	l := measureHostKeyAdoption(c.node, id.Fingerprint(cmp.Or(string(now.Next), now.Current)))
	if finish {
		now.LockedOut = l.pending
	}
	now.setCounts(l)
	switch {
	case c.json:
		return c.showJSON(now)
	case finish:
		if len(now.LockedOut) > 0 {
			fmt.Fprintln(c.Stdout, newTable(l.pending, l.columns()).Text(c.Width, c.Color))
		}
		fmt.Fprintf(c.Stdout, "All nodes show this host key from now on: %s\n%s\n", now.Current, l.capitalizedSummary())
		if l.pendingUsers > 0 {
			fmt.Fprintln(c.Stdout, lockedOutWarning, "For lines to hand out: moniker admin hostkey show")
		}
	default:
		fmt.Fprintf(c.Stdout, "The new host key is %s\n%s\n%sThe nodes show the old key until you run:\n  moniker admin hostkey rotate --finish\n",
			now.Next, hostKeyUpdateHelp, l.summaryWithHint())
	}
	return nil
}
