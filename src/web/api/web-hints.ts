/** Replaces the node's advice for the command line and the API by advice for the web UI. */
import type { ProblemJson } from '../../http/views/common.ts';

type Code = NonNullable<ProblemJson['code']>;

const FOR_OTHER_CLIENTS = /`skein |`-p |--[a-z]|SKEIN_|\/api\/v1|request key|expectedVersion/;

/** An empty hint means that the message says enough. */
const hints: Readonly<Partial<Record<Code, string>>> = {
  PIPELINE_INVALID: '',
  PARAM_INVALID: '',
  OPTION_INVALID: '',
  REQUEST_INVALID: '',
  RUN_NOT_FOUND: 'Look for it on the Runs page, with Include expired.',
  MODULE_NOT_FOUND: 'The Modules tab lists the modules of the run.',
  NODE_NOT_FOUND: 'The Nodes page lists the nodes.',
  NODE_ONLINE: 'Stop the node, and wait until it is shown as offline.',
  SHARE_UNAVAILABLE: 'The Nodes page shows the shares of each node.',
  RUN_FINAL: '',
  RUN_KEPT: 'Release it first.',
  RUN_LIVE: 'Wait for the run, or cancel it.',
  RUN_SUCCEEDED: 'Rerun all repeats its modules, and their side effects.',
  RUN_REPAIRED: 'Rerun all repeats its work anyway.',
  RUN_OUTDATED:
    'Continue from its newest rerun, or during a partition wait until the nodes reconnect. To accept a repeat, open a module and choose Rerun from here.',
  RUN_SPEC_GONE: 'Open its pipeline in New run.',
  WAIT_NOT_FOUND: '',
  WAIT_NOT_OPEN: '',
  WAIT_ANSWERED: '',
  TRIGGER_CHANGED: 'Open it again to see the change.',
  KEY_EXPIRED: 'Check on the Runs page whether it has started.',
  SECRET_UNAVAILABLE: 'The secrets are under Settings.',
  UNAUTHORISED: 'Log in with another token.',
  NO_LEADER: 'Try again in a moment.',
  NO_QUORUM: 'The Nodes page shows which nodes are missing.',
};

/** With these codes, the message itself may end with advice, after a semicolon. */
const ADVISE_IN_MESSAGE: ReadonlySet<string> = new Set(['RUN_OUTDATED', 'RUN_LIVE']);
const COMMAND_ADVICE = /; [^`]*`skein .*/s;

interface Refusal {
  readonly code?: string | undefined;
  readonly message: string;
  readonly hint?: string;
}

export function forWeb({ code = '', message, hint = '' }: Refusal): {
  message: string;
  hint: string;
} {
  const cause = ADVISE_IN_MESSAGE.has(code) ? message.replace(COMMAND_ADVICE, '') : message;
  const isReplaced = cause !== message || FOR_OTHER_CLIENTS.test(hint);
  return { message: cause, hint: isReplaced ? (hints[code] ?? hint) : hint };
}

export function withHint({ message, hint }: { message: string; hint: string }): string {
  return hint === '' ? message : `${message.replace(/\.$/, '')}. ${hint}`;
}
