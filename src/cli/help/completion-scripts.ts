/**
 * The completion scripts. Each asks the program for the candidates, so an installed script stays
 * correct after an upgrade.
 */
import { COMPLETE_COMMAND } from './completions.ts';

const bash = `# Completion of skein for bash.
_skein() {
  local words=() word kind i current=\${COMP_WORDS[COMP_CWORD]}
  # Bash splits words at "=" and ":", so join the pieces that no space separates.
  local rest=\${COMP_LINE#*"\${COMP_WORDS[0]}"}
  for ((i = 1; i <= COMP_CWORD; i++)); do
    word=\${COMP_WORDS[i]}
    if [[ $i -gt 1 && $rest != [[:space:]]* ]]; then
      words[\${#words[@]} - 1]+=$word
    else
      words+=("$word")
    fi
    rest=\${rest#*"$word"}
  done
  [[ $current == = ]] && current=
  COMPREPLY=()
  {
    read -r kind
    while IFS=$'\\t' read -r word _; do
      [[ $word == "$current"* ]] && COMPREPLY+=("$word")
    done
  } < <("\${1/#\\~/$HOME}" ${COMPLETE_COMMAND} "\${words[@]}" 2> /dev/null)
  case $kind in
    files) compopt -o default 2> /dev/null ;;
    directories) compopt -o dirnames 2> /dev/null ;;
  esac
  return 0
}
# Bash 3 has no compopt, so it offers files whenever nothing else matches.
if type compopt > /dev/null 2>&1; then
  complete -F _skein skein
else
  complete -o default -F _skein skein
fi
`;

const zsh = `#compdef skein
# Completion of skein for zsh.
_skein() {
  local -a lines candidates
  lines=("\${(@f)$(\${(Q)~words[1]} ${COMPLETE_COMMAND} "\${(@Q)words[2,CURRENT]}" 2> /dev/null)}")
  compset -P 1 '--*='
  case $lines[1] in
    files) _files ;;
    directories) _files -/ ;;
    words)
      candidates=(\${\${\${lines[2,-1]}%$'\\t'}/$'\\t'/:})
      _describe skein candidates
      ;;
  esac
}
if [[ $funcstack[1] == _skein ]]; then
  _skein "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
  compdef _skein skein
fi
`;

const fish = `# Completion of skein for fish.
function __skein_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l program (string replace -r '^~' -- $HOME $words[1])
    set -e words[1]
    set -l lines ($program ${COMPLETE_COMMAND} $words "$current" 2> /dev/null)
    set -l flag (string match -r -- '^--[^=]*=' "$current")
    set -l value (string replace -r -- '^--[^=]*=' '' "$current")
    set -l found
    switch "$lines[1]"
        case files
            set found (__fish_complete_path "$value")
        case directories
            set found (__fish_complete_directories "$value")
        case words
            set found $lines[2..]
    end
    string join \\n -- "$flag"$found
end
complete -c skein -e
complete -c skein -f -a '(__skein_complete)'
`;

export const completionScripts = { bash, zsh, fish } as const;
