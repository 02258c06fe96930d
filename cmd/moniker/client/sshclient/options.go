package sshclient

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
)

// Options holds the SSH command-line options. Every field may be empty.
type Options struct {
	Keys   []string // paths of key and certificate files (-i)
	Config string   // path of the ssh_config (-F)
	Port   string   // default port for nodes given without one (-p)
	User   string

	// OnlyKey forbids offering anything but Key and its certificates, so that a bot whose key is refused cannot log in
	// as the local user.
	OnlyKey bool

	jumps      []string // values of -J
	overrides  []string // values of -o
	ipv4, ipv6 bool
}

// AddFlags registers the options as flags. Their short forms are the same as in ssh.
func (o *Options) AddFlags(flags *pflag.FlagSet) {
	flags.StringArrayVarP(&o.Keys, "identity", "i", nil, "key or certificate `file` to log in with; can be repeated")
	flags.StringVarP(&o.Config, "config", "F", "", "ssh_config to use in place of ~/.ssh/config")
	flags.StringVarP(&o.Port, "port", "p", "", "port of each HOST that has no :PORT")
	flags.StringVarP(&o.User, "login", "l", "", "nickname to log in as, in place of USER@")
	flags.StringArrayVarP(&o.jumps, "jump", "J", nil, "`bastion` to connect through, as in ssh")
	flags.StringArrayVarP(&o.overrides, "option", "o", nil, "`option` of ssh_config, as NAME=VALUE")
	flags.BoolVarP(&o.ipv4, "ipv4", "4", false, "use only IPv4")
	flags.BoolVarP(&o.ipv6, "ipv6", "6", false, "use only IPv6")
	for short, name := range harmlessFlags {
		flags.BoolP(name, short, false, "has no effect")
		flags.Lookup(name).Hidden = true
	}
}

// Key returns the file that is offered first, which is the last value of -i. It is empty if there is none.
func (o Options) Key() string {
	if len(o.Keys) == 0 {
		return ""
	}
	return o.Keys[len(o.Keys)-1]
}

// keyPaths returns the absolute paths of Key and of the earlier values of -i.
func (o Options) keyPaths() (key string, earlier []string, err error) {
	if o.Key() == "" {
		return "", nil, nil
	}
	var paths []string
	for _, given := range o.Keys {
		path, err := filepath.Abs(expandHome(given, ""))
		if err != nil {
			return "", nil, cli.Failf("", "%s cannot be used: %s.", given, err)
		}
		if given != "" {
			paths = append(paths, path)
		}
	}
	last := len(paths) - 1
	return paths[last], paths[:last], nil
}

// harmlessFlags are flags of ssh that are accepted without effect. Nodes neither forward nor compress.
var harmlessFlags = map[string]string{
	"t": "tty", "C": "compress", "A": "forward-agent", "a": "no-forward-agent", "X": "x11", "Y": "trusted-x11", "x": "no-x11",
}

// These are the options of ssh_config that -o accepts. It refuses all others, so that no restriction is ignored.
var (
	// followedOptions take effect in this package or in ssh -G.
	followedOptions = strings.Fields(`hostname port user tag setenv batchmode proxyjump proxycommand proxyusefdpass
		canonicalizehostname canonicaldomains canonicalizefallbacklocal canonicalizemaxdots canonicalizepermittedcnames
		identityfile identitiesonly identityagent certificatefile requiredrsasize preferredauthentications
		pubkeyauthentication pubkeyacceptedalgorithms pubkeyacceptedkeytypes
		kbdinteractiveauthentication challengeresponseauthentication
		stricthostkeychecking userknownhostsfile globalknownhostsfile knownhostscommand revokedhostkeys hashknownhosts
		hostkeyalias hostkeyalgorithms checkhostip updatehostkeys nohostauthenticationforlocalhost`)

	// commandLineOptions take effect only with -o. In a file they would lock out a running bot whose user has set them
	// for all hosts, and the defaults of an older ssh would turn off the post-quantum key exchange.
	commandLineOptions = []string{"addressfamily", "ciphers", "macs", "kexalgorithms"}

	// harmlessOptions ask for something that nodes do not offer, or that the client manages itself.
	harmlessOptions = strings.Fields(`connecttimeout connectionattempts serveraliveinterval serveralivecountmax tcpkeepalive
		ipqos compression loglevel requesttty escapechar sendenv addkeystoagent usekeychain ignoreunknown
		controlmaster controlpath controlpersist forwardagent forwardx11 forwardx11trusted clearallforwardings
		passwordauthentication numberofpasswordprompts gssapiauthentication hostbasedauthentication`)
)

// configLines returns the lines of ssh_config that the command line gives. As in a file, an option's first line wins.
func (o Options) configLines() (lines []string) {
	if o.ipv4 {
		lines = append(lines, "AddressFamily inet")
	}
	if o.ipv6 {
		lines = append(lines, "AddressFamily inet6")
	}
	return append(lines, o.overrides...)
}

// optionName returns the name of the option in a line of ssh_config, as it is written there.
func optionName(line string) string {
	line = strings.TrimSpace(line)
	return line[:strings.IndexAny(line+"=", "= \t")]
}

// sets reports whether the command line sets an option of ssh_config.
func (o Options) sets(option string) bool {
	return slices.ContainsFunc(o.configLines(), func(line string) bool { return strings.EqualFold(optionName(line), option) })
}

// validate returns a usage error for an option that cannot take effect. The values are left for ssh to check.
func (o Options) validate() error {
	if o.ipv4 && o.ipv6 {
		return &cli.Error{Exit: cli.Usage, What: "-4 and -6 exclude each other."}
	}
	accepted := slices.Concat(followedOptions, commandLineOptions, harmlessOptions)
	for _, line := range o.overrides {
		if name := optionName(line); !slices.Contains(accepted, strings.ToLower(name)) {
			return &cli.Error{Exit: cli.Usage, What: "-o does not support " + strconv.Quote(name) + ".", Do: "Check the spelling, or leave the option out."}
		}
	}
	return nil
}

// sshArgs returns the arguments that only OpenSSH can interpret. -J comes last, so that ssh refuses a second proxy
// instead of ignoring it.
func (o Options) sshArgs() (args []string) {
	for _, line := range o.configLines() {
		args = append(args, "-o", line)
	}
	for _, hops := range o.jumps {
		args = append(args, "-J", hops)
	}
	return args
}
