/**
 * The shell script that `skein exec` stored up to 0.7.0. It never runs from here. A cell of level 5
 * kept nothing else of the command, so a repeated request is compared with this text.
 */
import { singleQuote } from '../../core/text/shell-quote.ts';
import type { InvocationSpec } from '../../records/invocation.ts';

type Kind = 'command' | 'values' | 'files';

const EXEC_FAILED = 125;

const PLACE_FILE = `skein_head=\${EXEC_ITEM%%/*} SKEIN_ITEM=\${EXEC_ITEM#*/}
while :; do case $skein_head in
  *u) SKEIN_ITEM=../$SKEIN_ITEM ;;
  *d) SKEIN_ITEM=./$SKEIN_ITEM ;;
  *) break ;;
esac; skein_head=\${skein_head%?}; done
skein_head=\${skein_head#*-}
case $SKEIN_ITEM in */*) mkdir -p "./\${SKEIN_ITEM%/*}" || exit ${EXEC_FAILED} ;; esac
cp -fp "$EXEC_FILE" "./$SKEIN_ITEM" && chmod "\${skein_head%-}" "./$SKEIN_ITEM" || exit ${EXEC_FAILED}`;

const FILE_NUMBER = 'export SKEIN_ITEM_NUMBER=$((1${EXEC_ITEM%%-*} - 999999))';

const NUMBERED_VALUE = 'SKEIN_ITEM=${EXEC_ITEM#* }; export SKEIN_ITEM_NUMBER="${EXEC_ITEM%% *}"';

const EXPORT_ITEM = `SKEIN_ITEM_BASENAME=\${SKEIN_ITEM##*/}
SKEIN_ITEM_BASENAME_STEM=\${SKEIN_ITEM_BASENAME%.*}
case $SKEIN_ITEM_BASENAME in
  ?*.*) SKEIN_ITEM_STEM=\${SKEIN_ITEM%.*} ;;
  *) SKEIN_ITEM_STEM=$SKEIN_ITEM ;;
esac
skein_path=\${SKEIN_ITEM%"\${SKEIN_ITEM##*[!/]}"}
skein_path=\${skein_path%"\${skein_path##*/}"}
SKEIN_ITEM_DIRNAME=\${skein_path%"\${skein_path##*[!/]}"}
case $SKEIN_ITEM in /*) : "\${SKEIN_ITEM_DIRNAME:=/}" ;; *) : "\${SKEIN_ITEM_DIRNAME:=.}" ;; esac
export SKEIN_ITEM SKEIN_ITEM_STEM SKEIN_ITEM_BASENAME SKEIN_ITEM_BASENAME_STEM SKEIN_ITEM_DIRNAME
unset EXEC_ITEM EXEC_FILE`;

export function scriptOfInvocation(spec: InvocationSpec, kind: Kind): string {
  const { words, isShell, env, directory, directories, stdin, stdout } = spec;
  const exports = env.map((assignment) => `export ${singleQuote(assignment)}; `).join('');
  const program = `${isShell ? '"$skein_shell" -c -- ' : ''}${words.map(shellWord).join(' ')}`;
  const run = `(${exports}exec ${program})${stdin && ` < "$skein_work/${stdin}"`}`;
  return [
    'set +e; skein_work=$PWD',
    `mkdir -p ${[directory, ...directories].map(singleQuote).join(' ')} && cd ${singleQuote(`./${directory}`)} || exit ${EXEC_FAILED}`,
    ...(isShell ? ['skein_shell=$(command -v bash) || skein_shell=sh'] : []),
    ...itemLines(spec, kind),
    ...(stdout === ''
      ? [run, 'exit $?']
      : [
          `skein_code=$({ { ${run} 3>&-; echo $? >&3; } | cat > "$skein_work/${stdout}"; } 3>&1) || exit ${EXEC_FAILED}`,
          'exit "$skein_code"',
        ]),
  ].join('\n');
}

function itemLines({ isNumbered }: InvocationSpec, kind: Kind): string[] {
  if (kind === 'command') return [];
  if (kind === 'files') return [PLACE_FILE, ...(isNumbered ? [FILE_NUMBER] : []), EXPORT_ITEM];
  return [isNumbered ? NUMBERED_VALUE : 'SKEIN_ITEM=$EXEC_ITEM', EXPORT_ITEM];
}

function shellWord({ pieces }: InvocationSpec['words'][number]): string {
  return pieces.map((piece, at) => (at % 2 === 0 ? singleQuote(piece) : `"$${piece}"`)).join('');
}
