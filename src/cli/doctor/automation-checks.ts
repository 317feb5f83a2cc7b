/** Reports the problems that the cluster has found with its secrets, triggers and discovery of nodes. */
import { shellQuote } from '../../core/text/shell-quote.ts';
import type { StatusJson } from '../../http/views/cluster.ts';
import { fail, warn, type Check } from './check.ts';

/** Returns a check for each problem. */
export function automationChecks({ troubles = [], triggerProblems = [] }: StatusJson): Check[] {
  return [
    ...troubles
      .filter(({ code }) => code === 'secret-unreadable')
      .map(({ text }) => fail('secrets', text, 'Run `skein secret list` to see their states.')),
    ...troubles
      .filter(({ code }) => code === 'bootstrap-failed')
      .map(({ text }) => warn('bootstrap', text, 'The checks of each address below say why.')),
    ...troubles
      .filter(({ code }) => code === 'discover-failed')
      .map(({ text }) =>
        warn(
          'discover',
          text,
          'Run `skein status` to see on which node, and try the command there.',
        ),
      ),
    ...triggerProblems.map(({ trigger, message }) =>
      warn(
        'triggers',
        `${trigger}: ${message}`,
        `Run \`skein trigger view ${shellQuote(trigger)}\`.`,
      ),
    ),
  ];
}
