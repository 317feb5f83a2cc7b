/**
 * Services are not jobs of the command's shell, but a command may use `kill %1`, `wait $!` or
 * `jobs -p` on them. This file lets those fall back to the services where the command has no such
 * job. It has to be shell code, because only the running shell knows its jobs.
 */
import {
  scanShell,
  type ShellOutline,
  type TextRange,
} from '../../../../pipeline/shell/scanner.ts';
import { withCodeFirst } from '../script-file.ts';

/** The file in a service's directory that receives its exit status. */
export const STATUS_FILE = 'status';

const JOB_SPEC = /(?:^|[\s"'=])%(?:\d+|[%+-]?)(?![^\s"';&|)])/;
const KILLS = /\bkill\b/;
const KILLS_ALL_JOBS = /\bkill(?: +-\w+)* +(?:\$\(|`)jobs\b/;

/** Whether a command may refer to a job that it has not started. */
export function mayUseServicesAsJobs(command: string): boolean {
  const outline = scanShell(command);
  return (
    (/\b(?:kill|wait)\b/.test(command) && JOB_SPEC.test(command)) ||
    readsOfLastService(command, outline).length > 0 ||
    listsServices(command, outline) ||
    KILLS_ALL_JOBS.test(command)
  );
}

/** Whether the command may start a job without an `&` in its text. */
function mayHideJobs({ programs }: ShellOutline): boolean {
  return ['.', 'source', 'eval', 'coproc'].some((program) => programs.has(program));
}

/**
 * Returns each `$!` that precedes the command's own jobs. One in a loop, function or trap may also
 * run after them, as in `do wait $!; work & done`, and must be empty until then.
 */
function readsOfLastService(command: string, outline: ShellOutline): readonly TextRange[] {
  if (mayHideJobs(outline) && !KILLS.test(command)) return [];
  const [firstStart] = outline.jobStarts;
  if (firstStart === undefined) return outline.lastJobReads;
  return outline.lastJobReads.filter(({ start, isInBlock }) => start < firstStart && !isInBlock);
}

/** `jobs` lists the services only for a command that kills jobs and cannot have any of its own. */
function listsServices(command: string, outline: ShellOutline): boolean {
  const { programs, jobStarts } = outline;
  return (
    programs.has('jobs') && KILLS.test(command) && jobStarts.length === 0 && !mayHideJobs(outline)
  );
}

const FUNCTIONS = [
  // Sets skein_args to the arguments, with services first. It leaves it empty if the shell knows
  // every job, or if the command has jobs and tolerates a failure here, as in `kill %1 || true`:
  // it may then mean one of its own that has ended or was never started.
  `skein_resolve() {
    local arg pid n unknown= strict=0; skein_args=;
    for arg; do case $arg in %*) command jobs -p "$arg" > /dev/null 2>&1 || unknown=1;; esac; done;
    [ -n "$unknown" ] || return 0;
    if [ -n "$skein_has_jobs\${!:-}" ]; then
      case $- in *e*) set +e; (set -e; false; true); strict=$?; set -e;; esac;
      [ $strict != 0 ] || return 0;
    fi;
    for arg; do
      case $arg in %|%%|%+) arg=%$skein_count;; %-) arg=%$((skein_count - (skein_count > 1)));; esac;
      n=0; for pid in $skein_pids; do n=$((n + 1)); [ "$arg" != %$n ] || arg=$pid; done;
      case $arg in %[1-9]|%[1-9][0-9]) arg=%$((\${arg#%} - n));; esac;
      skein_args="$skein_args $arg";
    done;
  }`,
  // Waits for a service and returns its status, or else waits for a job of the shell.
  `skein_wait() {
    local pid n=0 tries=0;
    for pid in $skein_pids; do
      if [ "$pid" = "$1" ]; then
        until [ -s "$skein_folder/service$n/${STATUS_FILE}" ]; do
          command kill -0 "$pid" 2> /dev/null || [ $((tries += 1)) -lt 200 ] || return 127;
          sleep 0.05;
        done;
        read -r n < "$skein_folder/service$n/${STATUS_FILE}"; return "$n";
      fi;
      n=$((n + 1));
    done;
    command wait "$1";
  }`,
  // Records the services that were sent a fatal signal, because a bare `wait` waits only for those.
  `kill() {
    local IFS=' ' pid;
    [ -z "$skein_kills_all" ] || case $#\${1:-} in 0|1-[0-9A-Z]*) set -- "$@" $skein_specs;; esac;
    skein_resolve "$@"; [ -z "$skein_args" ] || set -- $skein_args;
    command kill "$@" || return;
    case $* in [0-9%]*|'-- '*|-[29]' '*|'-15 '*|*TERM*|*KILL*|*INT*)
      for pid in $skein_pids; do case " $* " in *" $pid "*) skein_ending="$skein_ending $pid";; esac; done;;
    esac;
  }`,
  `wait() {
    local IFS=' ' arg code=0 service=;
    case \${1:--} in -*)
      [ $# != 0 ] || for arg in $skein_ending; do skein_wait "$arg" || :; done;
      command wait "$@"; return;;
    esac;
    skein_resolve "$@"; [ -z "$skein_args" ] || set -- $skein_args;
    for arg; do case " $skein_pids " in *" $arg "*) service=1;; esac; done;
    [ -n "$service" ] || { command wait "$@"; return; };
    for arg; do code=0; skein_wait "$arg" || code=$?; done;
    return $code;
  }`,
];

const JOBS_FUNCTION = `jobs() {
  local IFS=' ' pid n=0;
  [ -z "\${!:-}" ] || { command jobs "$@"; return; };
  for pid in $skein_pids; do
    n=$((n + 1));
    case "$* " in *"%$n "*) ;; *%[0-9]*) continue;; esac;
    command kill -0 "$pid" 2> /dev/null || continue;
    case $* in *p*) echo "$pid";; *) echo "[$n] $pid Running";; esac;
  done;
}`;

/**
 * Returns the command with the fallback.
 * @param pids The process of each service.
 */
export function withServicesAsJobs(command: string, pids: readonly number[]): string {
  const outline = scanShell(command);
  const prelude = [
    `skein_pids='${pids.join(' ')}' skein_count=${pids.length} skein_last=${pids.at(-1)} skein_ending=`,
    `skein_specs='${pids.map((_, at) => `%${at + 1}`).join(' ')}'`,
    `skein_kills_all=${KILLS_ALL_JOBS.test(command) ? '1' : ''}`,
    `skein_has_jobs=${outline.jobStarts.length > 0 ? '1' : ''}`,
    'skein_folder=${SKEIN_OUTPUT%/*}',
    ...FUNCTIONS,
    ...(listsServices(command, outline) ? [JOBS_FUNCTION] : []),
  ];
  const rewritten = readsOfLastService(command, outline).reduceRight(
    (text, { start, end }) => `${text.slice(0, start)}\${!:-$skein_last}${text.slice(end)}`,
    command,
  );
  return withCodeFirst(rewritten, `${prelude.join('; ').replaceAll(/\n */g, ' ')}; `);
}
