#!/bin/sh
# Installs or upgrades only1, the client of Only1MCP, in ~/.local/bin.
set -eu

address='@ADDRESS@'
checksums='@CHECKSUMS@'

fail() {
    echo "only1 was not installed: $1" >&2
    exit 1
}

# Adds the directory to the PATH of future shells. A profile that cannot be written is no reason to fail.
add_to_profile() {
    # shellcheck disable=SC2016
    line='export PATH="$HOME/.local/bin:$PATH"'
    grep -qsxF "$line" "$1" && return
    if mkdir -p "${1%/*}" && printf '\n%s\n' "$line" >>"$1"; then
        echo "Added ~/.local/bin to PATH in $1"
    else
        echo "Add this line to your shell's profile: $line"
    fi
}

main() {
    system=$(uname -s | tr '[:upper:]' '[:lower:]' | sed 's/darwin/macos/')
    name=only1-$system-$(uname -m | sed 's/arm64/aarch64/')
    expected=$(echo "$checksums" | awk -v name="$name" '$2 == name { print $1 }')
    [ -n "$expected" ] || fail "this gateway has no $name. In a checkout of Only1MCP, run:
  cargo install --locked --path node/only1"

    directory=$HOME/.local/bin
    mkdir -p "$directory"
    # In the same directory, so that the rename is atomic and a running only1 is not disturbed.
    new=$(mktemp "$directory/.only1.XXXXXX")
    trap 'rm -f "$new"' EXIT
    trap 'exit 1' HUP INT TERM
    curl -fsSg --retry 3 -o "$new" "$address/clients/$name" || fail "the download failed"
    actual=$(if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi <"$new")
    [ "${actual%% *}" = "$expected" ] || fail "its checksum is wrong. If the gateway is being upgraded, try again"
    chmod 755 "$new"
    version=$("$new" --version) || fail "it does not run on this system"
    mv -f "$new" "$directory/only1"
    echo "Installed $version in $directory"

    case ":$PATH:" in *":$directory:"*) return ;; esac
    case ${SHELL:-} in
    */zsh) add_to_profile "${ZDOTDIR:-$HOME}/.zshrc" ;;
    */fish) add_to_profile "${XDG_CONFIG_HOME:-$HOME/.config}/fish/conf.d/only1.fish" ;;
    *)
        # A login shell of bash reads only the first of these that exists, and other shells of bash only .bashrc.
        for profile in .bash_profile .bash_login .profile; do [ ! -e "$HOME/$profile" ] || break; done
        add_to_profile "$HOME/$profile"
        case ${SHELL:-} in */bash) add_to_profile "$HOME/.bashrc" ;; esac
        ;;
    esac
}

# Last, so that a script that arrives incompletely does nothing.
main
