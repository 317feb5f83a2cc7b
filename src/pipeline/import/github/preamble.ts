/**
 * The shell preamble that emulates `GITHUB_OUTPUT`, `GITHUB_ENV` and the other files through which
 * GitHub Actions steps communicate.
 */

/** Returns the parts of the preamble that the job's steps use. */
export function preambleOf(body: readonly string[], isPlain: boolean): string[] {
  const text = body.join('\n');
  const hasOutputs = !isPlain && /GITHUB_OUTPUT|output_of/.test(text);
  const hasEnv = /GITHUB_(?:ENV|PATH)/.test(text);
  const hasSummary = text.includes('GITHUB_STEP_SUMMARY');
  return [
    ...(hasOutputs || hasEnv || hasSummary ? [FOLDER_OF_STEPS] : []),
    ...(hasOutputs ? [OUTPUT_OF] : []),
    ...(hasEnv ? [LOAD_ENV] : []),
    ...(hasSummary ? ['export GITHUB_STEP_SUMMARY="$steps/summary"'] : []),
    ...(text.includes('GITHUB_WORKSPACE') ? ['export GITHUB_WORKSPACE="$SKEIN_WORK_DIR"'] : []),
    ...(text.includes('RUNNER_TEMP')
      ? ['export RUNNER_TEMP="$SKEIN_WORK_DIR/.temp"', 'mkdir "$RUNNER_TEMP"']
      : []),
  ];
}

const FOLDER_OF_STEPS = `steps="$SKEIN_WORK_DIR/.steps"
mkdir -p "$steps"`;

/**
 * Defines the shell function `output_of`, which parses both forms of a step output: `name=value`
 * and the multi-line `name<<END`.
 */
const OUTPUT_OF = `# the value NAME that step ID left: output_of ID NAME
output_of() {
  touch "$steps/$1"
  awk -v name="$2" '
    until != "" { if ($0 == until) until = ""; else if (mine) { found = found (count++ ? "\\n" : "") $0 }; next }
    match($0, /^[^=]+<</) { until = substr($0, RLENGTH + 1); mine = substr($0, 1, RLENGTH - 2) == name; if (mine) { found = ""; count = 0 }; next }
    index($0, name "=") == 1 { found = substr($0, length(name) + 2) }
    END { print found }
  ' "$steps/$1"
}
export GITHUB_OUTPUT="$steps/none"`;

const LOAD_ENV = `export GITHUB_ENV="$steps/env" GITHUB_PATH="$steps/path"
newline=$(printf '\\n.') && newline="\${newline%.}"
load_env() {
  touch "$GITHUB_ENV" "$GITHUB_PATH"
  while IFS= read -r line; do
    case "\${line%%=*}" in
      *'<<'*)
        name="\${line%%<<*}" end="\${line#*<<}" value=
        while IFS= read -r line && [ "$line" != "$end" ]; do value="$value$line$newline"; done
        export "$name=\${value%?}" ;;
      ?*) export "$line" ;;
    esac
  done < "$GITHUB_ENV"
  while IFS= read -r line; do PATH="$line:$PATH"; done < "$GITHUB_PATH"
  rm "$GITHUB_ENV" "$GITHUB_PATH"
}`;
