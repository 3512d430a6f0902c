# Configuration of the Debian package. Source paths are relative to the staging directory that
# main.go creates for each architecture.
name: synod
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: database
priority: optional
maintainer: The Synod developers <https://github.com/synodlab/synod>
description: |
  Paxos that you can see, share and run
  Synod is a replicated key-value store that implements the etcd API. It includes a web page that
  visualizes the activity of its nodes, and tools that run scenarios, simulations and exhaustive
  searches on the same Paxos implementation.
homepage: https://github.com/synodlab/synod
license: Apache-2.0
recommends: [ca-certificates] # to verify a witness that has a public certificate
contents:
  - {src: synod, dst: /usr/bin/synod}
  - {src: synod.service, dst: /usr/lib/systemd/system/synod.service}
  - {src: synod.default, dst: /etc/default/synod, type: config|noreplace}
  - {src: synod-backup.service, dst: /usr/lib/systemd/system/synod-backup.service}
  - {src: synod-backup.timer, dst: /usr/lib/systemd/system/synod-backup.timer}
  - src: synod-backup.default
    dst: /etc/default/synod-backup
    type: config|noreplace
    file_info: {mode: 0600} # it may hold a password
  - {src: man/man1, dst: /usr/share/man/man1}
  - {src: completion/synod.bash, dst: /usr/share/bash-completion/completions/synod}
  - {src: completion/synod.zsh, dst: /usr/share/zsh/vendor-completions/_synod}
  - {src: completion/synod.fish, dst: /usr/share/fish/vendor_completions.d/synod.fish}
  - {src: LICENSES, dst: /usr/share/doc/synod/copyright}
scripts:
  postinstall: ../../../.ci/package/postinst
  preremove: ../../../.ci/package/prerm
  postremove: ../../../.ci/package/postrm
deb:
  compression: xz
