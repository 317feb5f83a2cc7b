/** Names the problems of triggers in a few words, for the health summary and for titles. */
import { REJECTIONS_MAX, type ProblemCode } from '../../records/automation/trigger-problems.ts';

const phrases: Readonly<Record<ProblemCode, string>> = {
  missed: 'missed a scheduled time',
  blocked: 'is blocked',
  replaced: 'keeps replacing its runs',
  unplaceable: 'has a run that no node can take',
  stuck: 'has a stuck run',
  'watch-failed': 'cannot process its files',
  unwatched: 'has no node to watch its directory',
  'bad-signatures': 'is rejecting deliveries',
  'secret-unavailable': 'cannot use a secret',
  overdue: 'is overdue',
  elsewhere: 'waits for unreachable nodes',
  'poll-failed': 'cannot poll its repository',
  'many-failures': 'has many failed jobs',
  'failures-full': 'refuses jobs, because too many have failed',
};

/** Returns the words that follow the name of the trigger. A newer node may send an unknown code. */
export function problemPhrase(code: string): string {
  return Object.hasOwn(phrases, code) ? phrases[code as ProblemCode] : `has the problem ${code}`;
}

/** Describes a trigger's count of rejected deliveries, which stops at `REJECTIONS_MAX`. */
export function rejectionsText(count: number): string {
  return `${count}${count < REJECTIONS_MAX ? '' : ' or more'} with a bad signature`;
}
