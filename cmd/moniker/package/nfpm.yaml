# The .deb and the .rpm. The script build sets the variables and has the files ready in $FILES.
name: moniker
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
maintainer: ${MAINTAINER}
description: |
  chat over SSH in which a nickname has exactly one owner
  Several nodes are one chat, and any SSH client can log in to any of them.
  Nicknames, rooms and messages are replicated with Raft, so a cluster of
  three nodes continues when one of them is lost.
license: MIT
overrides:
  deb: {depends: [passwd]} # for useradd
  rpm: {depends: [/usr/sbin/useradd]}
recommends: [openssh-client, ca-certificates] # the certificates are for --push
scripts:
  postinstall: linux/after-install
  preremove: linux/before-remove
  postremove: linux/after-remove
contents:
  - {src: "${FILES}/moniker", dst: /usr/bin/moniker, expand: true}
  - {src: linux/moniker.service, dst: /lib/systemd/system/moniker.service, packager: deb, file_info: &public {mode: 0644}}
  - {src: linux/moniker.service, dst: /usr/lib/systemd/system/moniker.service, packager: rpm, file_info: *public}
  - {src: linux/moniker-webhook@.service, dst: /lib/systemd/system/moniker-webhook@.service, packager: deb, file_info: *public}
  - {src: linux/moniker-webhook@.service, dst: /usr/lib/systemd/system/moniker-webhook@.service, packager: rpm, file_info: *public}
  # Every operator edits this file, so dpkg stops an upgrade with a question if it changes. Defaults go into the unit.
  - {src: linux/moniker.default, dst: /etc/default/moniker, type: "config|noreplace", file_info: {mode: 0600}}
  - {src: "${FILES}/man/", dst: /usr/share/man/man1, type: tree, expand: true}
  - {src: "${FILES}/moniker.bash", dst: /usr/share/bash-completion/completions/moniker, expand: true}
  - {src: "${FILES}/_moniker", dst: /usr/share/zsh/vendor-completions/_moniker, packager: deb, expand: true}
  - {src: "${FILES}/_moniker", dst: /usr/share/zsh/site-functions/_moniker, packager: rpm, expand: true}
  - {src: "${FILES}/moniker.fish", dst: /usr/share/fish/vendor_completions.d/moniker.fish, expand: true}
  - {src: "${FILES}/doc/", dst: /usr/share/doc/moniker, type: tree, expand: true}
  - {src: "${FILES}/changelog.gz", dst: /usr/share/doc/moniker/changelog.gz, packager: deb, expand: true}
  - {src: linux/lintian-overrides, dst: /usr/share/lintian/overrides/moniker, packager: deb, file_info: *public}
  - {src: "${FILES}/LICENSE", dst: /usr/share/doc/moniker/copyright, expand: true}
