#!/bin/sh
# Usage: tap.sh DIRECTORY COMMAND... Becomes a stdio server, whose input is copied to a new file in the directory.
file=$1/$(date +%s%N)-$$
shift
mkfifo "$file.pipe"
exec 3<&0
tee "$file.jsonl" <&3 >"$file.pipe" 2>/dev/null &
exec "$@" <"$file.pipe" 3<&-
