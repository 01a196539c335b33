/*
 * Each script sends the text before the cursor and the whole command line to `zabra completion --query`, and
 * offers the lines of the response. The first line is the kind of the completion. No script evaluates the
 * command line or the response, because znode names are untrusted.
 */

const bash = String.raw`# Tab completion for zabra. Load it with: eval "$(zabra completion bash)"
_zabra() {
  local kind candidate
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r candidate; do COMPREPLY+=("$candidate"); done
  } < <(printf '%s\0' "${"${COMP_LINE:0:COMP_POINT}"}" "$COMP_LINE" "$2" | zabra completion bash --query 2> /dev/null)
  if [[ $kind == files ]]; then compopt -o default 2> /dev/null; fi
  return 0
}
complete -F _zabra zabra
`;

const zsh = `#compdef zabra
# Tab completion for zabra. Load it after compinit with: source <(zabra completion zsh)
_zabra() {
  local -a lines candidates assignments
  local word
  # $words omits the assignments before the command.
  for word in "\${(@z)LBUFFER}"; do
    case $word in
      ';' | '|' | '|&' | '||' | '&' | '&&' | '(') assignments=() ;;
      [A-Z]*=*) (( \${words[(Ie)$word]} )) || assignments+=("$word") ;;
    esac
  done
  local before="\${(j: :)assignments} \${(j: :)words[1,CURRENT-1]} \${words[CURRENT]}"
  lines=("\${(@f)$(printf '%s\\0' "$before" "\${(j: :)words}" | zabra completion zsh --query 2> /dev/null)}")
  candidates=("\${(@)lines[2,-1]}")
  case $lines[1] in
    files) [[ $PREFIX == --*=* ]] && compset -P 1 '*='; _files ;;
    paths) compadd -a candidates ;;
    names) _describe zabra candidates ;;
    *) return 1 ;;
  esac
}
if [[ $funcstack[1] == _zabra ]]; then _zabra "$@"; else compdef _zabra zabra; fi
`;

const fish = String.raw`# Tab completion for zabra. Load it with: zabra completion fish | source
function __zabra_complete
    set -l before (commandline -cp | string collect)
    set -l line (commandline -p | string collect)
    set -l lines (printf '%s\0' "$before" "$line" | zabra completion fish --query 2> /dev/null)
    if test "$lines[1]" = files
        set -l token (commandline -ct)
        set -l option (string match -r -- '^--[\w-]+=' "$token")
        set -l paths (__fish_complete_path (string replace -r -- '^--[\w-]+=' '' "$token"))
        string join \n -- "$option"$paths
    else
        string join \n -- $lines[2..]
    end
end
complete -c zabra -e
complete -c zabra -f -a '(__zabra_complete)'
`;

export const completionScripts: ReadonlyMap<string, string> = new Map(Object.entries({ bash, zsh, fish }));
