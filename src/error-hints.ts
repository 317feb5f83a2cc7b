/**
 * The suggested next step for each error code. The CLI prints it below the message, and the HTTP
 * API sends it as `hint`.
 */
import type { ErrorCode } from './errors.ts';

const hints: { readonly [code in ErrorCode]?: string } = {
  PIPELINE_INVALID:
    'Check the file with `skein pipeline validate FILE`; the editor schema comes from `skein pipeline schema`.',
  PARAM_INVALID: 'Give parameters as `-p name=value`; the pipeline file lists them under `params`.',
  OPTION_INVALID: 'See `skein --help`, or docs/reference/options.md.',
  RUN_NOT_FOUND:
    'List the runs with `skein runs list`; a prefix of the id is enough if only one run has it.',
  NODE_NOT_FOUND: 'List the nodes with `skein node list`.',
  MODULE_NOT_FOUND: 'List the modules with `skein module list RUN`.',
  RUN_FINAL: 'Look at it with `skein runs view RUN`.',
  RUN_LIVE: 'Wait for it with `skein runs wait RUN`, or cancel it.',
  RUN_SUCCEEDED: 'Leave out --failed to run all of it once more.',
  RUN_SPEC_GONE: 'Submit its pipeline again with `skein run FILE`.',
  REQUEST_INVALID: 'The API is described at /api/v1/openapi.json.',
  REQUEST_TOO_LARGE: 'docs/reference/limits.md lists the limits.',
  KEY_EXPIRED:
    'See with `skein runs list` whether the first attempt was accepted; submit with a new key if not.',
  REQUEST_KEY_USED:
    'Use a new request key for different work, or leave the key out to have one generated.',
  LIMIT_EXCEEDED: 'Wait for runs to end; docs/reference/limits.md lists the limits.',
  UNAUTHORISED:
    'Set SKEIN_HTTP_TOKEN to the token of the node, or use its unix socket as the same user.',
  NO_LEADER:
    'An election usually takes about a second: try again, with the same request key if it was a write.',
  NO_QUORUM: 'Start the missing voters again; `skein status` names them.',
  CELL_CLOSED: 'Try again: the nodes are joining the other cell.',
  KEY_MISMATCH:
    'Give both nodes the same key: `skein key show` on one, SKEIN_KEY or --key-file on the other.',
  VERSION_MISMATCH: 'Run the same version of Skein on both nodes.',
  API_UNREACHABLE:
    'Start a node with `skein`, or name one with --api URL, --data-dir DIR or SKEIN_API.',
  DISK_FAILED: 'Check the disk, then start the node again: the log tells what was kept.',
  LOG_DAMAGED:
    '`skein log check` shows what can be read of it; `skein log recover` makes its node start with that.',
  LOG_NEWER:
    'Start the version that wrote it, or a newer one, on this data directory; nothing in it was changed.',
  NODE_CLONED:
    'On the copy, move `node.key` and `log` out of the data directory and start it again: it joins as a new node. Runs that only the copy accepted stay in the moved `log`.',
  DATA_DIR_LOCKED: 'Stop that process, or use another --data-dir.',
};

export function hintOf(code: ErrorCode): string {
  return hints[code] ?? '';
}

/** Returns the hint for a write that failed with `code` and may have been recorded. */
export function unknownOutcomeHint(code: ErrorCode, advice: string): string {
  const remedy = code === 'NO_QUORUM' || code === 'API_UNREACHABLE' ? `${hintOf(code)} ` : '';
  return `${remedy}The request may have been recorded. ${advice}`;
}
