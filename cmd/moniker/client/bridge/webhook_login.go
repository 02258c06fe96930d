package bridge

import (
	"context"
	"errors"

	"moniker/sshfront/bot/client"
)

// requester sends the webhook bot's requests to the cluster.
type requester interface {
	Do(context.Context, client.Request) (client.Event, error)
}

// registerBotNick registers the bot's nickname. It returns an error instead if the bot's key may already own the
// maximum number of nicknames. Registering the last allowed nickname would leave the key unable to claim another, so
// the webhook could not be restarted under a new nickname.
func registerBotNick(ctx context.Context, c requester, nick string) error {
	for {
		found, err := c.Do(ctx, client.Request{Do: "whois", Nick: nick})
		if err != nil || len(found.Users) == 0 {
			return err
		}
		switch bot := found.Users[0]; {
		case bot.Registered:
			return nil
		case bot.SpareNames == nil: // a node reports the number only to the nickname's owner
			return &client.Error{Text: "Another user has it now."}
		case *bot.SpareNames == 0:
			return &client.Error{Text: "Its key has reached limit.names. Raise that setting, or log in with the key and /release an old nickname."}
		}
		_, err = c.Do(ctx, client.Request{Do: "command", Text: "/register"})
		if !hasErrorCode(err, "unknown") { // if a failover left the outcome unknown, loop and try again, because the client library does not retry slash commands
			return err
		}
	}
}

// isRefusal reports whether err means that a request was refused. Any other request error means that the webhook is
// shutting down.
func isRefusal(err error) bool { return errors.As(err, new(*client.Error)) }

func hasErrorCode(err error, code string) bool {
	var refusal *client.Error
	return errors.As(err, &refusal) && refusal.Code == code
}
