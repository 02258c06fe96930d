package push

import (
	"net/http"
	"time"

	"moniker/sshfront/chat/calls/pushstate"
)

const (
	missesUntilFailing = 2
	sameMoment         = time.Second // a push that is accepted so close to a 403 shows that the token was valid
	timeoutCounts      = 2 * minInterval

	checkInterval        = time.Minute
	urgentCheckInterval  = 5 * time.Second
	refusedCheckInterval = 5 * time.Minute // ntfy locks out an address that has many failed logins
)

// observation is the result of a push or of a check. A check shows only that ntfy answers and knows the token.
type observation struct {
	answer
	began, at time.Time // when the request began and ended
	topic     string    // empty for a check
	hasToken  bool
}

// knowledge is what a node has learned about the ntfy server. Its methods are pure functions.
type knowledge struct {
	misses     int    // the consecutive requests that have not got through
	miss       answer // the last of them
	pushMissed bool   // the last push has not got through, and no check has missed since

	refusal      answer // of a push, for a reason that a check cannot find
	refusedUntil time.Time
	needsToken   bool // the refusal lasts, because the node has no token
	limitedUntil time.Time

	// A user can reserve their topic at ntfy. It then gets 403 among accepted pushes, which is no fault of the node.
	accepted time.Time // the last push that ntfy has accepted
	denied   denial    // the last 403 since then
	reserved denial    // the last 403 among accepted pushes; it excuses the retries of that push
}

type denial struct {
	topic string
	at    time.Time
}

// isMiss reports whether a request has not got through to a working ntfy server that knows the token.
func (a answer) isMiss() bool {
	switch a.status {
	case 0, http.StatusUnauthorized, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// after returns the knowledge that follows from one more observation.
func (k knowledge) after(o observation) knowledge {
	if o.topic == "" {
		return k.afterCheck(o)
	}
	switch {
	case o.accepted:
		return k.afterAccepted(o)
	case o.status == http.StatusTooManyRequests:
		k.limitedUntil = o.at.Add(refillTime)
	case o.isMiss() && k.misses == 0 && k.pushMissed: // Only pushes fail, so a good check must not hide that.
		return k.afterRefusal(o)
	case o.isMiss() && k.misses == 0 && o.at.Sub(o.began) >= requestTimeout:
		return k.afterTimeout(o)
	case o.isMiss():
		k.misses++
		k.miss = o.answer
		k.pushMissed = true
	case o.status == http.StatusForbidden:
		return k.afterDenial(o)
	default:
		return k.afterRefusal(o)
	}
	return k
}

// afterAccepted forgets all failures, except that one other topic is denied. A limit stays, because the limiter goes on
// pacing the requests.
func (k knowledge) afterAccepted(o observation) knowledge {
	next := knowledge{accepted: o.at, reserved: k.reserved, limitedUntil: k.limitedUntil}
	if o.began.Sub(k.denied.at) < sameMoment {
		next.reserved = k.denied
	}
	if next.reserved.topic == o.topic {
		next.reserved = denial{}
	}
	return next
}

func (k knowledge) afterDenial(o observation) knowledge {
	switch {
	case k.denied.topic == "" && o.began.Sub(k.accepted) < sameMoment:
		k.denied = denial{o.topic, o.at}
		k.reserved = k.denied
		return k
	case o.topic == k.reserved.topic && o.at.Sub(k.reserved.at) <= MaxAge:
		return k
	}
	k.denied = denial{o.topic, o.at}
	return k.afterRefusal(o)
}

// afterTimeout counts a push that has timed out among good checks at once, because its retry comes only after a minute.
// It does not count for long, because the user may read the message, and then no retry shows that pushes work.
func (k knowledge) afterTimeout(o observation) knowledge {
	k.refusal = o.answer
	k.refusedUntil = o.at.Add(timeoutCounts)
	k.pushMissed = true
	return k
}

func (k knowledge) afterRefusal(o observation) knowledge {
	k.refusal = o.answer
	k.refusedUntil = o.at.Add(MaxAge)
	k.needsToken = o.isDenialByNtfy() && !o.hasToken
	return k
}

// afterCheck takes any other answer than a miss as a sign of life, because a proxy may refuse checks and pass on pushes.
func (k knowledge) afterCheck(o observation) knowledge {
	switch {
	case o.isMiss():
		k.misses++
		k.miss = o.answer
		k.pushMissed = false
		if k.isCutOff() && k.refusal.isMiss() { // Checks see that failure after all, and will see its end.
			k.refusedUntil = time.Time{}
		}
	case o.status == http.StatusTooManyRequests && k.isLoginRefused(): // a lockout hides that the token is still wrong
	default:
		k.misses = 0
	}
	return k
}

func (k knowledge) isCutOff() bool { return k.misses >= missesUntilFailing }

func (k knowledge) isLoginRefused() bool {
	return k.isCutOff() && k.miss.status == http.StatusUnauthorized
}

// report returns whether the node can push.
func (k knowledge) report(now time.Time) pushstate.Report {
	switch {
	case k.isCutOff():
		return pushstate.Report{State: pushstate.Failing, Cause: k.miss.explain().Error()}
	case k.needsToken, now.Before(k.refusedUntil):
		return pushstate.Report{State: pushstate.Failing, Cause: k.refusal.explain().Error()}
	case now.Before(k.limitedUntil):
		return pushstate.Report{State: pushstate.Limited, Cause: answer{status: http.StatusTooManyRequests}.explain().Error()}
	}
	return pushstate.Report{State: pushstate.Working}
}

// checkInterval returns the time from the start of one check to the start of the next.
func (k knowledge) checkInterval(isCallRecent bool) time.Duration {
	switch {
	case k.isLoginRefused():
		return refusedCheckInterval
	case k.isCutOff():
		return urgentCheckInterval
	case k.misses > 0:
		return 0
	case isCallRecent:
		return urgentCheckInterval
	}
	return checkInterval
}
