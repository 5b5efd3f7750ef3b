/**
 * The shells' half of completion. Each script runs `raftctl __complete SHELL BEFORE LINE`: the command up to the
 * cursor, and all of it. The first line of the answer is `words`, `files` or `folders`. No script evaluates any of it.
 * Users keep these scripts in their start-up files, so an old one must work with every later answer.
 */
import type { Answer, Offer } from './complete.js';
import { escapeForBash, splitLine } from './words.js';

interface Shell {
  readonly script: string;
  /** The line for one candidate. @param kept the start of the command line, which the shell does not replace */
  line(offer: Offer, kept: string): string;
}

/** bash replaces only the text after the last `=`, `:` or open quote. Its script passes that text as a fourth word. */
const bash: Shell = {
  script: `_raftctl() {
  local kind line
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r line; do COMPREPLY+=("$line"); done
  } < <(raftctl __complete bash "\${COMP_LINE:0:COMP_POINT}" "$COMP_LINE" "$2" 2>/dev/null)
  case $kind in
    files) compopt +o nospace -o default ;;
    folders) compopt +o nospace -o dirnames ;;
  esac
}
complete -o nospace -F _raftctl raftctl`,
  line({ word, isOpen }, kept) {
    const { words, quote } = splitLine(kept, process.env);
    const text = escapeForBash(word.slice(words.at(-1)?.length), quote);
    // bash closes an open quote by itself, after any space.
    return isOpen || quote !== '' ? text : `${text} `;
  },
};

/** The script also works as the file `_raftctl` in a folder of `fpath`. */
const zsh: Shell = {
  script: `#compdef raftctl
_raftctl() {
  local -a answer whole open
  answer=("\${(@f)$(raftctl __complete zsh "\${words[1,CURRENT]}" "\${words[*]}" 2>/dev/null)}")
  case $answer[1] in
    files) compset -p $answer[2]; _files ;;
    folders) compset -p $answer[2]; _files -/ ;;
    *)
      whole=(\${\${(M)answer:#whole *}#* })
      open=(\${\${(M)answer:#open *}#* })
      _describe value whole -- open -S '' ;;
  esac
}
if [[ $funcstack[1] == _raftctl ]]; then
  _raftctl
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
  compdef _raftctl raftctl
fi`,
  line({ word, description, isOpen }) {
    const fields = [word, ...(description ? [description] : [])].map((text) => text.replaceAll(/[\\:]/g, '\\$&'));
    return `${isOpen ? 'open' : 'whole'} ${fields.join(':')}`;
  },
};

/** If the condition fails, fish completes paths. */
const fish: Shell = {
  script: `function __raftctl_has_words
  set -l before (commandline -pc | string collect)
  set -l line (commandline -p | string collect)
  set -g __raftctl_answer (raftctl __complete fish "$before" "$line" 2>/dev/null)
  test "$__raftctl_answer[1]" = words
end
complete -c raftctl -e
complete -c raftctl -n __raftctl_has_words -f -a '$__raftctl_answer[2..-1]'`,
  line: ({ word, description = '' }) => `${word}\t${description}`,
};

/** Without any result, PowerShell completes paths. It reads curved quotes as straight ones. */
const powershell: Shell = {
  script: `Register-ArgumentCompleter -Native -CommandName raftctl -ScriptBlock {
  param($word, $command, $cursor)
  $length = $cursor - $command.Extent.StartOffset
  $line = $command.Extent.Text.PadRight($length)
  $kind, $lines = raftctl __complete powershell $line.Substring(0, $length) $line 2>$null
  foreach ($one in $lines) {
    $text, $shown, $description = $one -split "\`t"
    [System.Management.Automation.CompletionResult]::new($text, $shown, 'ParameterValue', $description)
  }
}`,
  line({ word, description }, kept) {
    const isPlain = /^[\w=:,./-]+$/.test(word);
    // PowerShell replaces only the last item of a list, unless the list is quoted.
    const isList = isPlain && /\s[^\s'"]*,[^\s'"]*$/.test(kept);
    const text = isPlain ? word : `'${word.replaceAll(/['‘-‛]/g, '$&$&')}'`;
    return [isList ? word.slice(word.lastIndexOf(',') + 1) : text, word, description || word].join('\t');
  },
};

export const shells = { bash, zsh, fish, powershell };

export const shellNames = Object.keys(shells) as (keyof typeof shells)[];

/** The answer as the script of a shell reads it. For paths, the second line tells zsh where in the word they start. */
export function answerText(name: keyof typeof shells, answer: Answer, kept: string): string {
  if ('offers' in answer) return ['words', ...answer.offers.map((offer) => shells[name].line(offer, kept))].join('\n');
  return name === 'zsh' ? `${answer.paths}\n${answer.prefix.length}` : answer.paths;
}
