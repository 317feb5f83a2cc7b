/**
 * Up to level 4, services were the first background jobs of the command's shell, so a command could
 * use `kill %1`, `wait $!` or `jobs -p` on them. Since level 5, those refer to the command's own
 * jobs. This file lets them fall back to the services where the command has no such job. It has to
 * be shell code, because only the running shell knows its jobs.
 */
import { scanShell, type ShellOutline } from '../../../../../pipeline/expressions/shell-scanner.ts';

/** The file in a service's directory that receives its exit status. */
export const STATUS_FILE = 'status';

const JOB_SPEC = /(?:^|[\s"'=])%(?:\d+|[%+-]?)(?![^\s"';&|)])/;
const KILLS_ALL_JOBS = /\bkill(?: +-\w+)* +(?:\$\(|`)jobs\b/;

/** Whether a command may refer to a job that it has not started. */
export function mayUseServicesAsJobs(command: string): boolean {
  const outline = scanShell(command);
  const {
    lastJobReads,
    jobStarts: [firstStart = Infinity],
  } = outline;
  return (
    (/\b(?:kill|wait)\b/.test(command) && JOB_SPEC.test(command)) ||
    lastJobReads.some(({ start }) => start < firstStart) ||
    listsOnlyServices(outline) ||
    KILLS_ALL_JOBS.test(command)
  );
}

/** A command that starts jobs may count them or wait for each, so it must not see the services. */
function listsOnlyServices({ programs, jobStarts }: ShellOutline): boolean {
  return programs.has('jobs') && jobStarts.length === 0;
}

const FUNCTIONS = [
  // Sets skein_args to the arguments, numbered as at level 4. It leaves it empty if the shell knows
  // every job, or if the command has started jobs and tolerates a failure here, as in `kill %1 ||
  // true`: it may then mean one of its own that has ended.
  `skein_resolve() {
    local arg pid n unknown= strict=0; skein_args=;
    for arg; do case $arg in %*) command jobs -p "$arg" > /dev/null 2>&1 || unknown=1;; esac; done;
    [ -n "$unknown" ] || return 0;
    if [ -n "\${!:-}" ]; then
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
  // It notes the services that were told to end, because a bare `wait` waits only for those.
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
    local IFS=' ' arg code=0;
    case \${1:--} in -*)
      [ $# != 0 ] || for arg in $skein_ending; do skein_wait "$arg" || :; done;
      command wait "$@"; return;;
    esac;
    skein_resolve "$@"; [ -z "$skein_args" ] || set -- $skein_args;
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
 * Returns the command with the fallback. The code shares its first line, so that line numbers in
 * errors match the user's text.
 * @param pids The process of each service.
 */
export function withServicesAsJobs(command: string, pids: readonly number[]): string {
  const outline = scanShell(command);
  const prelude = [
    `skein_pids='${pids.join(' ')}' skein_count=${pids.length} skein_last=${pids.at(-1)} skein_ending=`,
    `skein_specs='${pids.map((_, at) => `%${at + 1}`).join(' ')}'`,
    `skein_kills_all=${KILLS_ALL_JOBS.test(command) ? '1' : ''}`,
    'skein_folder=${SKEIN_OUTPUT%/*}',
    ...FUNCTIONS,
    ...(listsOnlyServices(outline) ? [JOBS_FUNCTION] : []),
  ];
  const rewritten = outline.lastJobReads.reduceRight(
    (text, { start, end }) => `${text.slice(0, start)}\${!:-$skein_last}${text.slice(end)}`,
    command,
  );
  return `${prelude.join('; ').replaceAll(/\n */g, ' ')}; ${rewritten}`;
}
