package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
)

// cardAlias is the name under which a card lists the host key, which all nodes share.
const cardAlias = "moniker"

// cardJSON is the output of `card`. It has the ssh_config, host keys and commands for a login without DNS.
type cardJSON struct {
	SSHConfig      string         `json:"ssh_config"`
	KnownHostsFile string         `json:"known_hosts_file"` // the file in which SSHConfig looks for KnownHosts
	KnownHosts     []string       `json:"known_hosts"`      // one line for each host key
	Chat           string         `json:"chat_command"`
	SSH            string         `json:"ssh_command"` // for the first host
	Current        string         `json:"fingerprint"`
	Next           nullString     `json:"next_fingerprint"` // null if there is no next host key
	Hosts          []cardHostJSON `json:"hosts"`

	sshCommands []string // one for each host
}

func (c *call) cardCommand() *cobra.Command {
	cmd := queryCommand("card", "print what a colleague needs to log in without DNS", c.runCard)
	cmd.Long = "Print what a colleague needs to log in without DNS: a block for ~/.ssh/config,\n" +
		"the host key for it, and the commands. The card has no secret.\n\n" +
		"Its host names are moniker- and the advertised name, such as moniker-chat1.\n" +
		"The addresses are those that this node finds for each node's --advertise-ssh.\n" +
		"IPv6 is used for a name without an IPv4 address. Hand out a new card when an\n" +
		"address or the host key changes."
	return cmd
}

// runCard prints the card, and then what it lacks. It works without a quorum.
func (c *call) runCard(cmd *cobra.Command, _ []string) error {
	keys, err := c.readHostKeys(cmd.Context())
	if err != nil {
		return err
	}
	nodes := c.advertisedNodes()
	hosts, problems := chooseCardHosts(nodes, lookUpNames(cmd.Context(), c.config.Resolver, nodes), c.config.Self)
	defer func() {
		for _, problem := range problems {
			cli.Print(c.Stderr, problem)
		}
	}()
	if len(hosts) == 0 {
		return cli.Failf("", "there is no card, because no node has an address for it.")
	}
	card := newCard(hosts, keys)
	if c.json {
		return c.showJSON(card)
	}
	fmt.Fprint(c.Stdout, card.text())
	return nil
}

// newCard returns the card for at least one host.
//
// Each chat gets a known_hosts file of its own, because the cards of all chats use one alias. In a shared file, OpenSSH
// would delete the spare server's key at a login to the cluster, as a key that the cluster has retired. The file is named
// after an advertised host, so that a new card overwrites a stolen key in the file of an earlier card.
func newCard(hosts []cardHostJSON, keys publicHostKeys) cardJSON {
	card := cardJSON{
		KnownHostsFile: "~/.ssh/known_hosts_" + strings.ReplaceAll(hosts[0].advertised, ":", "_"),
		KnownHosts:     keys.knownHostsLines(cardAlias),
		Hosts:          hosts,
	}
	card.Current, card.Next = keys.fingerprints()
	var blocks []cardHostJSON
	var targets []string
	for _, h := range hosts {
		// A block has one port, so the commands name the other ports of its host.
		if slices.ContainsFunc(blocks, func(b cardHostJSON) bool { return b.Name == h.Name }) {
			targets = append(targets, fmt.Sprintf("%s:%d", h.Name, h.Port))
			card.sshCommands = append(card.sshCommands, fmt.Sprintf("ssh -p %d %s", h.Port, h.Name))
			continue
		}
		blocks = append(blocks, h)
		targets = append(targets, h.Name)
		card.sshCommands = append(card.sshCommands, "ssh "+h.Name)
	}
	card.SSHConfig = cardConfig(blocks, card.KnownHostsFile)
	card.Chat = "moniker chat " + strings.Join(targets, ",")
	card.SSH = card.sshCommands[0]
	return card
}

// cardConfig returns the lines for the top of ~/.ssh/config.
//
// A known_hosts file that is not the default turns UpdateHostKeys off, so the card turns it on again. Without the
// timeouts, ssh waits for minutes for a machine that is off. ConnectTimeout includes the prompts of a bastion. The last
// line ends the card's block, which would otherwise capture the options and Includes that the user's file begins with.
func cardConfig(hosts []cardHostJSON, knownHostsFile string) string {
	var config strings.Builder
	var names []string
	for _, h := range hosts {
		names = append(names, h.Name)
		fmt.Fprintf(&config, "Host %s\n", h.Name)
		fmt.Fprintf(&config, "  HostName %s\n", cmp.Or(string(h.Address), h.advertised))
		fmt.Fprintf(&config, "  Port %d\n", h.Port)
	}
	fmt.Fprintf(&config, `Host %s
  HostKeyAlias %s
  UserKnownHostsFile %s
  UpdateHostKeys yes
  ConnectTimeout 20
  ServerAliveInterval 5
  ServerAliveCountMax 3
Host *
`, strings.Join(names, " "), cardAlias, knownHostsFile)
	return config.String()
}

// text returns the card for a person. Its prose is in comments, so a heading can be pasted with its part.
func (card cardJSON) text() string {
	fingerprints := card.Current
	if card.Next != "" {
		fingerprints += "\n# and later " + string(card.Next)
	}
	return fmt.Sprintf(`# Put the lines down to "Host *" at the top of ~/.ssh/config, and delete any earlier card of this chat.
# Use these host names in your jobs, because a machine's own name leads to its shell.
# Add them to your other Host blocks for this chat, such as one with a ProxyJump.
%s
# Replace the content of the file %s with this, or create it:
%s

# Then log in with one of these commands:
%s
%s

# In another SSH app, accept only this host key:
# %s
`, card.SSHConfig, card.KnownHostsFile, strings.Join(card.KnownHosts, "\n"), card.Chat, strings.Join(card.sshCommands, "\n"), fingerprints)
}
