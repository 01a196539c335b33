#!/bin/sh
# Reads and modifies znodes, like the Apache ZooKeeper script of the same name.
# Example: zkCli.sh -server host:port get /a

# If this file is sourced, run it in a child shell so that the caller can continue. Bash and zsh expose the
# name of a sourced file, but dash does not.
# shellcheck disable=SC3028
if [ "${BASH_SOURCE:-$0}" != "$0" ] || [ "${ZSH_EVAL_CONTEXT:-toplevel}" != toplevel ]; then
  sh "${BASH_SOURCE:-$0}" "$@"
  return
fi
package=$(dirname "$(readlink -f "$0" || echo "$0")")
if [ ! -f "$package/env.sh" ]; then
  echo "zkCli.sh: cannot be sourced in this shell; run the script directly" >&2
  return 1
fi

ZOOBINDIR=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=src/bin/env.sh
. "$package/env.sh"

export ZABRA_SHELL_PROGRAM="${ZABRA_SHELL_PROGRAM:-zkCli.sh}"
exec "$ZABRA_PROGRAM" shell "$@"
