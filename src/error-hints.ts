/**
 * The suggested next step for each error code. The CLI prints it below the message, and the HTTP
 * API sends it as `hint`.
 */
import type { ErrorCode } from './errors.ts';

const hints: { readonly [code in ErrorCode]?: string } = {
  PIPELINE_INVALID:
    '`skein pipeline schema` prints a schema with which an editor checks the file as you type.',
  PARAM_INVALID:
    'Pass parameters as `-p name=value`. The pipeline file declares them under `params`.',
  OPTION_INVALID: 'Run `skein COMMAND --help` for the options and examples of a command.',
  RUN_NOT_FOUND:
    'List the runs with `skein runs list`, or expired ones with `skein runs history`. A unique prefix of the ID is enough, and commands also accept the name of a pipeline or trigger that has a retained run.',
  HAND_OVER_FAILED:
    'Check the disk space of the other nodes, then start this node again with the same data directory.',
  NODE_ONLINE: 'Stop the node, wait until `skein node list` shows it as offline, and try again.',
  NODE_NOT_FOUND: 'List the nodes with `skein node list`.',
  SHARE_UNAVAILABLE: 'Show the shares of a node with `skein node view NODE`.',
  MODULE_NOT_FOUND: 'List the modules with `skein module list RUN`.',
  RUN_FINAL: 'Inspect the run with `skein runs view RUN`.',
  WAIT_NOT_FOUND: 'See what the run waits for with `skein runs view RUN`.',
  WAIT_NOT_OPEN: 'Find out why with `skein module explain RUN MODULE`.',
  WAIT_ANSWERED: 'Inspect the run with `skein runs view RUN`.',
  TRIGGER_CHANGED: 'Read the trigger again, and send its current `version` as `expectedVersion`.',
  WORKER_NOT_FOUND: 'Register the worker with `POST /api/v1/workers`.',
  WORKER_FORBIDDEN:
    'Use the token that registered the worker, or choose another ID. If that token was replaced, an admin can free the ID with `skein worker remove ID`.',
  CLAIM_NOT_FOUND: 'Use the `claimId` that `POST /api/v1/claims` returned.',
  CLAIM_STALE: 'Stop working on this claim, and poll for the next one.',
  RUN_KEPT: 'Release it first with `skein runs release RUN`.',
  RUN_LIVE: 'Wait for the run with `skein runs wait RUN`, or cancel it.',
  RUN_SUCCEEDED: 'Omit --failed to run all modules again, which also repeats their side effects.',
  RUN_REPAIRED: 'To repeat its work anyway, rerun the whole run: `skein runs rerun RUN`.',
  RUN_OUTDATED: 'To see what a run has done, use `skein runs view RUN`.',
  RUN_SPEC_GONE: 'Submit the pipeline again with `skein run FILE`.',
  REQUEST_INVALID: 'See the API description at /api/v1/openapi.json.',
  REQUEST_TOO_LARGE: 'Make the request smaller, or divide it. Pass large data as files.',
  KEY_EXPIRED:
    'Check with `skein runs list` whether the first attempt was accepted. If it was not, submit again with a new key.',
  REQUEST_KEY_USED:
    'Use a new request key for different work, or omit the key to have one generated.',
  LIMIT_EXCEEDED: 'Wait for runs to finish, or ask for less at once.',
  SECRET_UNAVAILABLE: 'List the secrets with `skein secret list`.',
  UNAUTHORISED:
    "Set SKEIN_HTTP_TOKEN to the node's token, or connect through its Unix socket as the same user.",
  NO_LEADER:
    'Try again; an election usually takes about a second. Retry a write with the same request key.',
  NO_QUORUM: 'Restart the missing voters; `skein status` lists them.',
  CELL_CLOSED: 'Try again once the nodes have joined the other cell.',
  KEY_MISMATCH:
    'Use the same key on both nodes: run `skein invite` on one, and run the line that it prints on the other.',
  KEY_ROTATION_FAILED: 'Check the nodes with `skein status`, then try again.',
  VERSION_MISMATCH: 'Run the same version of Skein on both nodes.',
  API_UNREACHABLE:
    'Start a node with `skein`, or select one with --api URL, --data-dir DIR or SKEIN_API. A node accepts requests from other hosts only with --http-host.',
  DISK_FAILED: 'Check the disk, then restart the node. It recovers its state from the Raft log.',
  LOG_DAMAGED:
    'Run `skein log check` to see what is readable, and `skein log recover` to rebuild the log from it.',
  LOG_NEWER:
    'Start the node with the version that wrote the log, or a newer one. The data directory was not changed.',
  NODE_CLONED:
    'On the copy, move `node.key` and `log` out of the data directory and start it again: it joins as a new node. Runs that only the copy accepted stay in the moved `log`.',
  BACKUP_INVALID: 'Nothing was changed. Copy the file again, or use another backup.',
  DATA_DIR_LOCKED: 'Stop the other process, or use a different --data-dir.',
};

export function hintOf(code: ErrorCode): string {
  return hints[code] ?? '';
}

/** Returns the hint for a write that failed with `code` and may have been recorded. */
export function unknownOutcomeHint(code: ErrorCode, advice: string, hint = hintOf(code)): string {
  const remedy = code === 'NO_QUORUM' || code === 'API_UNREACHABLE' ? `${hint} ` : '';
  return `${remedy}The request may have been recorded. ${advice}`;
}
