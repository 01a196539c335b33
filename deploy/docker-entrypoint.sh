#!/bin/sh
# Entry point of the image. Prepares zoo.cfg, myid and the data directories from ZOO_MY_ID and the other variables of
# the official, Confluent and Bitnami images, then runs the command. src/cli/container has the translation.
set -eu

# Find the program in the image, or relative to this script in a checkout or package.
here=$(dirname "$0")
for program in /zabra/bin "$here/../dist/bin" "$here/../../dist/bin" "$(dirname "$(command -v zkServer.sh)")"; do
  [ ! -f "$program/container.js" ] || break
done

commands=$(NODE_OPTIONS='' node "$program/container.js" "$@")
eval "$commands"
exec "$@"
