package admin

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
)

// cardAlias is the name under which a card lists the host key, which all nodes share.
const cardAlias = "moniker"

// cardJSON is what a colleague needs to log in without DNS.
type cardJSON struct {
	SSHConfig      string         `json:"ssh_config"`
	KnownHostsFile string         `json:"known_hosts_file"` // the file in which SSHConfig looks for KnownHosts
	KnownHosts     []string       `json:"known_hosts"`      // one line for each host key
	Chat           string         `json:"chat_command"`
	SSH            string         `json:"ssh_command"`
	Current        string         `json:"fingerprint"`
	Next           nullString     `json:"next_fingerprint"` // null if there is no next host key
	Hosts          []cardHostJSON `json:"hosts"`
}

func (c *call) cardCommand() *cobra.Command {
	cmd := queryCommand("card", "print what a colleague needs to log in without DNS", c.runCard)
	cmd.Long = "Print what a colleague needs to log in without DNS: a block for ~/.ssh/config,\n" +
		"the host key for it, and the commands. The card has no secret.\n\n" +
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
// would delete the spare server's key at a login to the cluster, as a key that the cluster has retired. A file that is
// not the default turns UpdateHostKeys off, so the card turns it on again.
func newCard(hosts []cardHostJSON, keys publicHostKeys) cardJSON {
	card := cardJSON{
		KnownHostsFile: "~/.ssh/known_hosts_" + strings.ReplaceAll(hosts[0].Name, ":", "_"),
		KnownHosts:     keys.knownHostsLines(cardAlias),
		SSH:            "ssh " + hosts[0].Name,
		Hosts:          hosts,
	}
	card.Current, card.Next = keys.fingerprints()
	var config strings.Builder
	var names, targets []string
	for _, h := range hosts {
		if slices.Contains(names, h.Name) { // A block has one port, so the command names the others.
			targets = append(targets, net.JoinHostPort(h.Name, strconv.Itoa(int(h.Port))))
			continue
		}
		names = append(names, h.Name)
		targets = append(targets, h.Name)
		fmt.Fprintf(&config, "Host %s\n", h.Name)
		if h.Address != "" && string(h.Address) != h.Name {
			fmt.Fprintf(&config, "  HostName %s\n", h.Address)
		}
		fmt.Fprintf(&config, "  Port %d\n", h.Port)
	}
	fmt.Fprintf(&config, "Host %s\n", strings.Join(names, " "))
	fmt.Fprintf(&config, "  HostKeyAlias %s\n", cardAlias)
	fmt.Fprintf(&config, "  UserKnownHostsFile %s\n", card.KnownHostsFile)
	fmt.Fprintf(&config, "  UpdateHostKeys yes\n")
	card.SSHConfig = config.String()
	card.Chat = "moniker chat " + cli.QuoteArg(strings.Join(targets, ","))
	return card
}

// text returns the card for a person. Its prose is in comments, so a heading can be pasted with its part.
func (card cardJSON) text() string {
	fingerprints := card.Current
	if card.Next != "" {
		fingerprints += "\n# and later " + string(card.Next)
	}
	return fmt.Sprintf(`# Add this to ~/.ssh/config, above any "Host *":
%s
# Add this to the file %s, or create it:
%s

# Then log in with one of these commands:
%s
%s

# In another SSH app, accept only this host key:
# %s
`, card.SSHConfig, card.KnownHostsFile, strings.Join(card.KnownHosts, "\n"), card.Chat, card.SSH, fingerprints)
}
