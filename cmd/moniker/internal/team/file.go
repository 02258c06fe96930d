package team

import (
	"errors"
	"fmt"

	"moniker/fsm/id"
	"moniker/sshfront/nick"
	"moniker/sshfront/pubkey"
)

// User is a name of the file with its keys, each once.
type User struct {
	Name nick.Name
	Keys []pubkey.NamedKey
}

// Parse returns the users in the text of a team's file, in their order. Its error is a *pubkey.Error.
func Parse(text string) ([]*User, error) {
	keys, err := pubkey.ParseNamed(text)
	if err != nil {
		return nil, err
	}
	f := file{byName: map[string]*User{}, bySkeleton: map[string]*User{}, byKey: map[id.Fingerprint]*User{}}
	for _, k := range keys {
		if err := f.add(k); err != nil {
			err.Line = k.Line
			return nil, err
		}
	}
	return f.users, nil
}

// file has the users of the lines that were read so far.
type file struct {
	users      []*User
	byName     map[string]*User
	bySkeleton map[string]*User
	byKey      map[id.Fingerprint]*User
}

func (f *file) add(k pubkey.NamedKey) *pubkey.Error {
	var unusable *pubkey.Error
	if errors.As(k.Check(), &unusable) {
		return unusable
	}
	user, err := f.user(k.Name)
	if err != nil {
		return err
	}
	switch other := f.byKey[k.Print]; other {
	case nil:
		f.byKey[k.Print] = user
		user.Keys = append(user.Keys, k)
	case user:
	default:
		return &pubkey.Error{What: fmt.Sprintf("%s has a key that %s has too", user.Name.Display, other.Name.Display), Do: "A key belongs to one name."}
	}
	return nil
}

// user returns the user with a name, and adds one if the name is new.
func (f *file) user(typed string) (*User, *pubkey.Error) {
	name, err := nick.Parse(typed)
	if err != nil {
		return nil, &pubkey.Error{What: "the first word is not a valid name", Do: err.Error()}
	}
	if user := f.byName[name.Key]; user != nil {
		return user, nil
	}
	user := &User{Name: name}
	for _, skeleton := range name.Skeletons {
		if other := f.bySkeleton[skeleton]; other != nil && other != user {
			return nil, &pubkey.Error{What: fmt.Sprintf("the name %s looks like %s", name.Display, other.Name.Display), Do: "Spell one user's name alike on each line, and give another user another name."}
		}
		f.bySkeleton[skeleton] = user
	}
	f.byName[name.Key] = user
	f.users = append(f.users, user)
	return user, nil
}
