/**
 * The scripts of `drover completion`. Each passes the words up to the cursor to
 * `drover __complete`, and evaluates neither those words nor the answer.
 */

// Written for the bash 3.2 of macOS too, which has neither mapfile nor compopt. Without compopt,
// bash offers files whenever nothing else matches.
const BASH = `# Completion for drover in bash. Load it with: eval "$(drover completion bash)"
_drover() {
  local rest=\${COMP_LINE:0:COMP_POINT} words=() last=0 part line flag=
  # Bash also splits words at the characters of COMP_WORDBREAKS, such as = and :. Join them again.
  rest=\${rest#"\${rest%%[![:space:]]*}"}
  for part in "\${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
    if [[ $rest == [[:space:]]* ]]; then
      last=$((last + 1))
      rest=\${rest#"\${rest%%[![:space:]]*}"}
    fi
    part=\${rest:0:\${#part}}
    rest=\${rest:\${#part}}
    words[last]=\${words[last]-}\${part//[\\"\\'\\\\]/}
  done
  [[ \${words[last]} == -*=* ]] && flag=\${words[last]%%=*}=
  # Bash replaces only $2, the part of the word after the last such character.
  local kept=\${words[last]%"$2"}
  COMPREPLY=()
  while IFS=$'\\t' read -r line _; do
    case $line in
      :4) compopt +o default 2>/dev/null ;;
      :* | '') ;;
      *) line=$flag$line && COMPREPLY+=("\${line#"$kept"}") ;;
    esac
  done <<<"$(drover __complete "\${words[@]:1}" 2>/dev/null)"
  return 0
}
complete -o default -F _drover drover
`

const ZSH = `#compdef drover
# Completion for drover in zsh. After compinit, load it with: source <(drover completion zsh)
_drover() {
  local -a lines
  lines=("\${(@f)$(drover __complete "\${(@Q)words[2,CURRENT-1]}" "\${(Q)PREFIX}" 2>/dev/null)}")
  [[ $PREFIX == -*=* ]] && compset -P 1 '*='
  if [[ $lines[-1] == :0 ]]; then
    _files
  else
    # _describe reads NAME:DESCRIPTION.
    lines[-1]=()
    lines=("\${(@)lines//:/\\\\:}")
    lines=("\${(@)lines/$'\\t'/:}")
    _describe drover lines
  fi
}
if [[ $funcstack[1] == _drover ]]; then _drover "$@"; else compdef _drover drover; fi
`

const FISH = `# Completion for drover in fish. Load it with: drover completion fish | source
function __drover_complete
    set -l words (commandline -opc)
    set -e words[1]
    set -l typed (commandline -ct)
    set -l word (string unescape -- "$typed")
    set -l lines (drover __complete $words "$word" 2>/dev/null)
    if test "$lines[-1]" = :0
        # Fish completes files for a command that it does not know.
        complete -C "__drover_files $typed"
    else
        set -l flag (string match -r -- '^-[^=]*=' "$word")
        for line in (string match -v -- ':*' $lines)
            printf '%s%s\\n' "$flag" $line
        end
    end
end
complete -c drover -e
complete -c drover -f -a '(__drover_complete)'
`

export const SCRIPTS: ReadonlyMap<string, string> = new Map([
  ['bash', BASH],
  ['zsh', ZSH],
  ['fish', FISH],
])
