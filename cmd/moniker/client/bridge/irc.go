package bridge

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/client/irc"
	"moniker/cmd/moniker/client/sshclient"
)

// ircOptions are the options of moniker irc.
type ircOptions struct {
	ssh                          sshclient.Options
	listen, socket, passwordFile string
	stdio                        bool
}

// IRC returns the command moniker irc.
func IRC(in io.Reader, out, errs io.Writer) *cobra.Command {
	var o ircOptions
	cmd := cli.Command("irc USER@HOST,HOST,...", "chat from an IRC client, with your SSH key", func(cmd *cobra.Command, args []string) error {
		if err := o.validate(cmd); err != nil {
			return err
		}
		nodes, err := sshclient.Resolve(args[0], o.ssh)
		if err != nil {
			return err
		}
		srv := &irc.Server{OnUnsentLines: func(lines int) {
			fmt.Fprintf(errs, "An IRC session has ended before all its lines were sent. Lines that may be lost: %d\n", lines)
		}}
		if o.stdio {
			return serveStdio(cmd.Context(), srv, nodes, in, out, errs)
		}
		return o.serve(cmd.Context(), srv, nodes, in, out, errs)
	})
	cmd.Long = "Run a personal IRC server on this machine, so that you can chat from an IRC\n" +
		"client. The client stays connected when a node fails.\n\n" +
		"Nodes, keys and known_hosts work as in moniker chat. Without USER@, the IRC\n" +
		"client sets your nickname. On a TCP port the client needs a password, which is\n" +
		"created at the first start."
	cmd.Example = "  moniker irc -p 2222 alice@chat1,chat2,chat3\n" +
		"  moniker irc --socket ~/.moniker-irc alice@chat1:2222"
	flags := cmd.Flags()
	flags.StringVar(&o.listen, "listen", "127.0.0.1:6667", "loopback address and port to listen on")
	cli.PathVar(flags, &o.passwordFile, "password-file", "file with the password; by default moniker/irc-password in your configuration directory")
	cli.PathVar(flags, &o.socket, "socket", "listen on a Unix socket that only you can use, without a password")
	flags.BoolVar(&o.stdio, "stdio", false, "serve one client on standard input and output, without a password")
	o.ssh.AddFlags(flags)
	return cmd
}

// validate rejects mutually exclusive options and a listen address that is not a loopback address.
func (o *ircOptions) validate(cmd *cobra.Command) error {
	tcp := cmd.Flags().Changed("listen") || o.passwordFile != ""
	if (o.stdio && o.socket != "") || (tcp && (o.stdio || o.socket != "")) {
		return cli.UsageErrorf(cmd, "--stdio, --socket, and --listen with --password-file exclude each other.")
	}
	if _, err := net.LookupPort("tcp", o.listen); err == nil { // only a port was given
		o.listen = "127.0.0.1:" + o.listen
	}
	if a, err := net.ResolveTCPAddr("tcp", o.listen); err != nil || !a.IP.IsLoopback() {
		return &cli.Error{
			Exit: cli.Usage, What: fmt.Sprintf("--listen takes a loopback address such as 127.0.0.1:6667, and not %s.", o.listen),
			Do: "IRC is not encrypted here. Run moniker irc on the machine of your IRC client, or forward the port with ssh -L.",
		}
	}
	return nil
}

func (o *ircOptions) serve(ctx context.Context, srv *irc.Server, nodes *sshclient.Nodes, in io.Reader, out, errs io.Writer) (err error) {
	var l net.Listener
	where := cli.Path(o.socket)
	if o.socket != "" {
		l, err = listenOnSocket(o.socket)
	} else if srv.Password, o.passwordFile, err = loadOrCreateSecret(o.passwordFile, "irc-password"); err == nil {
		if l, err = net.Listen("tcp", o.listen); err != nil {
			return cli.Failf("Choose another port with --listen.", "cannot listen on %s: %v.", o.listen, cli.Reason(err))
		}
		where = fmt.Sprintf("%s, without TLS. The password is in %s", l.Addr(), cli.Path(o.passwordFile))
	}
	if err != nil {
		return err
	}
	defer l.Close()
	var wait func()
	if srv.Cluster, wait, err = connect(ctx, nodes, in, errs); err != nil {
		return err
	}
	defer wait()
	srv.Cluster.Nick = nodes.User()
	fmt.Fprintln(out, "Connect your IRC client to", where)
	srv.Serve(ctx, l)
	return nil
}

// listenOnSocket listens on a private Unix socket at path. It replaces a stale socket left by a killed process, but
// never any other file.
func listenOnSocket(path string) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() == fs.ModeSocket {
		if conn, err := net.Dial("unix", path); err == nil {
			conn.Close()
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			os.Remove(path)
		}
	}
	l, err := socket.ListenPrivate(path)
	if errors.Is(err, syscall.EINVAL) {
		return nil, cli.Failf("", "%s is too long for the path of a socket.", cli.Path(path))
	} else if err != nil {
		return nil, cli.Failf("", "cannot listen on %s: %v.", cli.Path(path), cli.Reason(err))
	}
	return l, nil
}

func serveStdio(ctx context.Context, srv *irc.Server, nodes *sshclient.Nodes, in io.Reader, out, errs io.Writer) (err error) {
	var wait func()
	if srv.Cluster, wait, err = connect(ctx, nodes, nil, errs); err != nil { // no prompts, because standard input carries the IRC connection
		return err
	}
	defer wait()
	srv.Cluster.Nick = nodes.User()
	r, w := io.Pipe()
	go func() { // may run until the process exits, because a Read on standard input cannot be interrupted
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return toCLIError(srv.ServeConn(ctx, struct {
		io.ReadCloser
		io.Writer
	}{r, out}))
}
