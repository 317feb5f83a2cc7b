/** Shows why a trigger does not start runs as it should. */
import { capitalized } from '../../core/text/phrase.ts';
import type { TriggerSummaryJson } from '../../features/triggers/http/trigger-views.ts';
import { reloadAll } from '../api/use-query.ts';
import { write } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { Banner } from '../ui/layout.tsx';

/** These problems are about the past. The others end when their cause does. */
const dismissible = new Set(['missed', 'replaced', 'bad-signatures', 'overdue']);

export function TriggerProblems({ trigger }: { trigger: TriggerSummaryJson }) {
  const { id, name, conflicts, sameName, watch, problems = [], warnings = [] } = trigger;
  const messages = problems.map(({ message }) => message);
  const texts = [
    ...messages,
    ...(watch?.problems ?? []).filter((text) => !messages.some((one) => one.includes(text))),
    ...conflicts.map(
      ({ by }) =>
        `An update by ${by} during a partition was not applied; edit and save it to settle this`,
    ),
    ...(sameName.length === 0 ? [] : ['Another trigger has the same name; remove one of them']),
  ];
  const dismiss = problems.some(({ code }) => dismissible.has(code)) && (
    <Button
      class="small"
      role="runner"
      label={`Dismiss the problems of ${name}`}
      onClick={() => write('triggers/{trigger}:dismiss', { trigger: id }).finally(reloadAll)}
    >
      Dismiss
    </Button>
  );
  return (
    <>
      {texts.length > 0 && (
        <Banner state="warning" title={`${name} needs attention`} actions={dismiss}>
          <InlineCodeText text={texts.map(sentence).join('. ')} />
        </Banner>
      )}
      {warnings.length > 0 && (
        <Banner state="info" title={`Check the schedule of ${name}`}>
          <InlineCodeText text={warnings.map(sentence).join(' ')} />
        </Banner>
      )}
    </>
  );
}

/** Capitalises a clause that the node sent, unless it begins with a name that the user chose. */
export function sentence(text: string): string {
  return text.replace(/^(?:run|the|too|left|no|started|it|its|an?|only) /, (word) =>
    capitalized(word),
  );
}
